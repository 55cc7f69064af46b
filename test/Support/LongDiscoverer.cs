using Xunit.Sdk;
using Xunit.v3;

namespace GrainDb.Support;

/// <summary>Finds a test only in the long form. So the short form reports as skipped only what cannot run.</summary>
/// <typeparam name="TOrdinary">xUnit's discoverer for that kind of test.</typeparam>
public sealed class LongDiscoverer<TOrdinary> : IXunitTestCaseDiscoverer
    where TOrdinary : IXunitTestCaseDiscoverer, new()
{
    public ValueTask<IReadOnlyCollection<IXunitTestCase>> Discover(
        ITestFrameworkDiscoveryOptions discoveryOptions,
        IXunitTestMethod testMethod,
        IFactAttribute factAttribute
    ) => Effort.IsLong ? new TOrdinary().Discover(discoveryOptions, testMethod, factAttribute) : new([]);
}
