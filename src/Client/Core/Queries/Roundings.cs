using System.Globalization;
using System.Numerics;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// The database compares all digits of a number, but a read rounds them to a <c>float</c> or a <c>double</c>. Other
/// programs store <c>0.1</c> as <c>0.10000000000000001</c>. So a constant stands for all numbers that round to it.
/// </summary>
internal static class Roundings
{
    private const int Decimals = 30;

    /// <summary>The numbers halfway to a constant's neighbors. Null for zero, extremes and other types.</summary>
    public static (JsonNode Lowest, JsonNode Highest)? Around(object? constant)
    {
        (double Below, double Own, double Above) three = constant switch
        {
            float own => (MathF.BitDecrement(own), own, MathF.BitIncrement(own)),
            double own => (Math.BitDecrement(own), own, Math.BitIncrement(own)),
            _ => default,
        };
        return double.IsNormal(three.Below) && double.IsNormal(three.Own) && double.IsNormal(three.Above)
            ? (Between(three.Below, three.Own), Between(three.Own, three.Above))
            : null;
    }

    private static JsonNode Between(double one, double other)
    {
        var (first, second) = (Split(one), Split(other));
        var exponent = Math.Min(first.Exponent, second.Exponent);
        var sum = Scale(first) + Scale(second);
        return JsonNode.Parse(string.Create(CultureInfo.InvariantCulture, $"{sum * 5}e{exponent - 1}"))!;

        BigInteger Scale((BigInteger Digits, int Exponent) number) =>
            number.Digits * BigInteger.Pow(10, number.Exponent - exponent);
    }

    private static (BigInteger Digits, int Exponent) Split(double number)
    {
        var parts = number.ToString($"E{Decimals}", CultureInfo.InvariantCulture).Split('E');
        return (
            BigInteger.Parse(parts[0].Replace(".", "", StringComparison.Ordinal), CultureInfo.InvariantCulture),
            int.Parse(parts[1], CultureInfo.InvariantCulture) - Decimals
        );
    }
}
