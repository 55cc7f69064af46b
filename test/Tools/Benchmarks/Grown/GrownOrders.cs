using GrainDb.Benchmarks.Client;

namespace GrainDb.Benchmarks.Grown;

/// <summary>
/// The rows of a grown database. Chores change the first fifth, the old orders, and the application uses the rest. Each
/// customer has 20 orders that are spread over one of these parts, so the application knows every answer during any
/// chore. Every fifth customer has old orders, so a chore changes entries all over the index.
/// </summary>
/// <param name="Rows">A multiple of 100.</param>
internal sealed record GrownOrders(int Rows)
{
    public const string Table = "orders";
    public const string Index = "by-customer";
    public const int OfCustomer = 20;

    private const long ScatteringPrime = 1_000_003;

    public int Fifth => Rows / 5;

    public int AnyOfApplication() => Random.Shared.Next(Fifth, Rows);

    public string CustomerOf(int number)
    {
        var scattered = number * ScatteringPrime;
        if (number < Fifth)
            return $"customer-{scattered % (Fifth / OfCustomer) * 5}";
        var customer = scattered % ((Rows - Fifth) / OfCustomer);
        return $"customer-{customer + (customer / 4) + 1}";
    }

    public Order Of(int number) => Order.Of(number) with { Customer = CustomerOf(number) };

    public IEnumerable<Order> First(int count) => Enumerable.Range(0, count).Select(Of);
}
