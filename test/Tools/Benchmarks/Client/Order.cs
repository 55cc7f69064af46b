namespace GrainDb.Benchmarks.Client;

/// <summary>A value as applications have them, with about 250 bytes of JSON.</summary>
internal sealed record Order(int Number, string Customer, string State, DateTimeOffset Placed, Order.Line[] Lines)
{
    public const int Customers = 500;

    public static Order Of(int number) =>
        new(
            number,
            CustomerOf(number),
            "paid",
            DateTimeOffset.UtcNow,
            [new("apples", 3, 1.25m), new("pears", 1, 0.8m), new("plums", 12, 0.3m)]
        );

    public static string CustomerOf(int number) => $"customer-{number % Customers}";

    public static string KeyOf(int number) => $"o{number:0000000}";

    internal sealed record Line(string Article, int Quantity, decimal Price);
}
