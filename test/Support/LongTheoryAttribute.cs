using System.Runtime.CompilerServices;
using Xunit.v3;

namespace GrainDb.Support;

/// <summary>The same as <see cref="LongFactAttribute"/> for a theory.</summary>
[AttributeUsage(AttributeTargets.Method)]
[XunitTestCaseDiscoverer(typeof(LongDiscoverer<TheoryDiscoverer>))]
public sealed class LongTheoryAttribute : Xunit.TheoryAttribute, ITraitAttribute
{
    public LongTheoryAttribute(
        [CallerFilePath] string? sourceFilePath = null,
        [CallerLineNumber] int sourceLineNumber = -1
    )
        : base(sourceFilePath, sourceLineNumber) { }

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => Effort.LongTraits;
}
