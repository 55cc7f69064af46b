using GrainDb.Benchmarks.Client;

namespace GrainDb.Benchmarks.Grown;

/// <summary>
/// The rows of a grown database. Chores change the first fifth, the old orders. The application's puts give the orders
/// of the second fifth to other customers, and its queries ask for the rest. Each customer has 20 orders that are
/// spread over one of these parts, so the application knows every answer during any chore. The customers of the parts
/// alternate, so a chore changes entries all over the index.
/// </summary>
/// <param name="Rows">A multiple of 100.</param>
internal sealed record GrownOrders(int Rows)
{
    public const string Table = "orders";
    public const string Index = "by-customer";
    public const string SecondIndex = "by-time";
    public const int OfCustomer = 20;

    private const long ScatteringPrime = 1_000_003;

    private static readonly DateTimeOffset Opening = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public int Fifth => Rows / 5;

    public int AnyOfApplication() => Random.Shared.Next(Fifth, Rows);

    public int AnyThatStays() => Random.Shared.Next(2 * Fifth, Rows);

    /// <summary>An order with another customer, so its put changes the index.</summary>
    public Order AnyMoved() =>
        Of(Random.Shared.Next(Fifth, 2 * Fifth)) with
        {
            Customer = CustomerOf(Random.Shared.Next(Fifth, 2 * Fifth)),
        };

    public string CustomerOf(int number) =>
        $"customer-{(number * ScatteringPrime % (Fifth / OfCustomer) * 5) + (number / Fifth)}";

    /// <summary>Every tenth order is open. Like the customers, the times do not follow the keys.</summary>
    public Order Of(int number) =>
        Order.Of(number) with
        {
            Customer = CustomerOf(number),
            State = number % 10 == 0 ? "open" : "paid",
            Placed = Opening.AddTicks(number * ScatteringPrime % Rows * 123_456_789),
        };

    public IEnumerable<Order> First(int count) => Enumerable.Range(0, count).Select(Of);
}
