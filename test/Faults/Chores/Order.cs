using System.Globalization;
using GrainDb.Client;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Chores;

/// <summary>
/// A row of about 250 bytes. Chores change the old orders, which are the middle half of the keys and so lie in all
/// three ranges. The application writes the others. A customer begins with 20 orders of one kind.
/// </summary>
/// <param name="Number">Its place among the keys.</param>
/// <param name="Customer">The indexed field.</param>
/// <param name="IsLost">Rarely true, and without an index.</param>
/// <param name="Revision">Which of its client's puts wrote it; 0 for the load.</param>
/// <param name="Note">Fills the row.</param>
internal sealed record Order(int Number, string Customer, bool IsLost, int Revision, string Note)
{
    public const int OfCustomer = 20;

    /// <summary><c>GRAINDB_FAULTS_ROWS</c>, a multiple of 1 000.</summary>
    public static int Rows { get; } =
        Environment.GetEnvironmentVariable("GRAINDB_FAULTS_ROWS") is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : 200_000;

    public static int FirstOld => Rows / 4;

    public static int OldRows => Rows / 2;

    public static int CustomersOfKind => OldRows / OfCustomer;

    public static IEnumerable<Order> All => Enumerable.Range(0, Rows).Select(Loaded);

    public static IEnumerable<Order> Old => Enumerable.Range(FirstOld, OldRows).Select(Loaded);

    public static bool IsOld(int number) => number >= FirstOld && number < FirstOld + OldRows;

    public static Key KeyOf(int number) =>
        $"{FaultCluster.RangePrefix((int)((long)number * FaultCluster.Ranges / Rows))}{number:00000000}";

    /// <summary>The customers of both kinds alternate in the index, so a chore changes entries all over it.</summary>
    public static Order Loaded(int number) =>
        new(
            number,
            $"customer-{number % CustomersOfKind}-{(IsOld(number) ? "old" : "new")}",
            IsLost: number % 997 == 0,
            Revision: 0,
            string.Concat(
                Enumerable.Range(1, 20).Select(part => $"{number * 2_654_435_761L * part % uint.MaxValue:x8}")
            )
        );

    public static IEnumerable<(Key, Order)> WithKeys(IEnumerable<Order> orders) =>
        orders.Select(order => (KeyOf(order.Number), order));
}
