using System.Globalization;
using System.Reflection;
using CsCheck;
using Xunit.v3;

[assembly: SeededProperties]

namespace GrainDb.Support;

/// <summary>
/// Gives every property test the same cases in each run. <c>GRAINDB_PROPERTY_SEED</c> chooses others: a number, or
/// <c>random</c>. CsCheck's own seed decides only the first case. It draws the rest from a generator of the thread,
/// which it seeds from the clock and offers no way to set. So this replaces that private field.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class SeededPropertiesAttribute : BeforeAfterTestAttribute
{
    private const string Variable = "GRAINDB_PROPERTY_SEED";

    private static readonly FieldInfo ThreadGenerator = typeof(PCG).GetField(
        "threadPCG",
        BindingFlags.Static | BindingFlags.NonPublic
    ) ?? throw new MissingFieldException("This version of CsCheck keeps the generator of a thread elsewhere.");

    /// <summary>The generator of a test follows it from thread to thread.</summary>
    private static readonly AsyncLocal<PCG> TestGenerator = new(change =>
        ThreadGenerator.SetValue(null, change.CurrentValue)
    );

    /// <summary>Null for random cases.</summary>
    public static ulong? Seed { get; } =
        Environment.GetEnvironmentVariable(Variable) switch
        {
            null or "" => 1,
            "random" => null,
            var text => ulong.TryParse(text, CultureInfo.InvariantCulture, out var seed)
                ? seed
                : throw new InvalidOperationException($"{Variable}={text}: a number, random, or nothing"),
        };

    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        if (Seed is not { } seed)
            return;
        Check.Threads = 1; // further threads would draw from generators of their own
        TestGenerator.Value = new PCG(stream: 1, seed);
    }
}
