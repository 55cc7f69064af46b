namespace GrainDb.Simulation.Tests;

/// <summary>
/// A cluster that serves nobody breaks no promise either, so tests of many seeds check that it worked.
/// </summary>
internal static class Progress
{
    /// <summary>
    /// Choose at most half of the real count as the bound, because <c>.ci/long</c> tries other seeds with each commit.
    /// <c>-diagnostics</c> prints the real counts.
    /// </summary>
    public static void Exceeds(long bound, long count, string what)
    {
        TestContext.Current.SendDiagnosticMessage(
            $"{TestContext.Current.Test?.TestDisplayName}: {count} {what}, the bound is {bound}"
        );
        Assert.True(count > bound, $"only {count} {what}, not more than {bound}");
    }
}
