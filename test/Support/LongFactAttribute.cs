using System.Runtime.CompilerServices;

namespace GrainDb.Support;

/// <summary>
/// A test of the longer form only (<see cref="Effort"/>): it takes long, and a quicker test would notice most of what
/// it notices. Where the test is skipped nothing of its class is started.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class LongFactAttribute : Xunit.FactAttribute
{
    public LongFactAttribute(
        [CallerFilePath] string? sourceFilePath = null,
        [CallerLineNumber] int sourceLineNumber = -1
    )
        : base(sourceFilePath, sourceLineNumber)
    {
        Skip = $"only in the longer form: {Effort.Variable}=long";
        SkipType = typeof(Effort);
        SkipUnless = nameof(Effort.IsLong);
    }
}
