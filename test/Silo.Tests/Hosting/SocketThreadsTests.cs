using GrainDb.Silo.Hosting;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class SocketThreadsTests
{
    [Theory]
    [InlineData(null, null, 8, null, "4")]
    [InlineData(null, null, 2, null, "1")]
    [InlineData(null, null, 1, null, "1")]
    [InlineData(null, "3", 8, null, "3")]
    [InlineData("1", null, 8, null, "4")]
    [InlineData("1", "3", 8, null, "3")]
    [InlineData("0", null, 8, "0", null)]
    public void The_runtime_sees_the_number_of_threads_but_never_the_switch_for_all_sockets(
        string? onOff,
        string? count,
        int processors,
        string? seenOnOff,
        string? seenCount
    )
    {
        var environment = new Dictionary<string, string?>
        {
            [SocketThreads.Switch] = onOff,
            [SocketThreads.Count] = count,
        };

        foreach (var (name, value) in SocketThreads.Changes(variable => environment[variable], processors))
            environment[name] = value;

        Assert.Equal((seenOnOff, seenCount), (environment[SocketThreads.Switch], environment[SocketThreads.Count]));
    }
}
