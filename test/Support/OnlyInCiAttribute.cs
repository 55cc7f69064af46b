using Xunit.v3;

namespace GrainDb.Support;

/// <summary>
/// A test, or a class of tests, that every change must pass, but that a developer need not wait for: a quicker test has
/// another case of its promise, or it guards what few changes touch. <c>dotnet test</c> leaves it out unless
/// <see cref="Effort.Variable"/> is set (<c>test/Directory.Build.props</c>), and <c>.ci/run</c> has a step for it.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class OnlyInCiAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Form", "ci")];
}
