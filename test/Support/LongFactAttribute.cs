using System.Runtime.CompilerServices;
using Xunit.v3;

namespace GrainDb.Support;

/// <summary>
/// A test of the long form only (<see cref="Effort"/>): it takes long, and a quicker test would notice most of what it
/// notices. The short form does not find it.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
[XunitTestCaseDiscoverer(typeof(LongDiscoverer<FactDiscoverer>))]
public sealed class LongFactAttribute : Xunit.FactAttribute, ITraitAttribute
{
    public LongFactAttribute(
        [CallerFilePath] string? sourceFilePath = null,
        [CallerLineNumber] int sourceLineNumber = -1
    )
        : base(sourceFilePath, sourceLineNumber) { }

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => Effort.LongTraits;
}
