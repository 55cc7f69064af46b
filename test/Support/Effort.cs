using System.Globalization;

namespace GrainDb.Support;

/// <summary>
/// How much the tests try. The short form, <c>dotnet test</c>, finds an error that many cases show. The long form,
/// <c>GRAINDB_TESTS=long</c>, tries so many that it finds a rare one. <c>.ci/long</c> runs it, so a class that uses
/// this needs a suite in <c>.ci/suites</c>.
/// </summary>
public static class Effort
{
    public const string Variable = "GRAINDB_TESTS";

    private const string SeedVariable = "GRAINDB_FIRST_SEED";

    public static bool IsLong { get; } =
        Environment.GetEnvironmentVariable(Variable) switch
        {
            null or "" or "ci" => false,
            "long" => true,
            var other => throw new InvalidOperationException($"{Variable}={other}: ci, long, or nothing"),
        };

    /// <summary>Where a test of many seeds begins: at 1, unless <c>GRAINDB_FIRST_SEED</c> names another.</summary>
    public static int FirstSeed { get; } =
        Environment.GetEnvironmentVariable(SeedVariable) switch
        {
            null or "" => 1,
            var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seed) => seed,
            var other => throw new InvalidOperationException($"{SeedVariable}={other}: a number, or nothing"),
        };

    /// <summary>By this trait <c>.ci/long</c> picks the tests that the short form leaves out.</summary>
    internal static IReadOnlyCollection<KeyValuePair<string, string>> LongTraits { get; } = [new("Form", "long")];

    public static int Of(int few, int many) => IsLong ? many : few;
}
