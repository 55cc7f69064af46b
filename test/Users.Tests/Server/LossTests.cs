using GrainDb.Server.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Server.Tests;

public sealed class LossTests
{
    private readonly FatalErrors _process = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_silo_that_is_declared_dead_reports_it_and_ends()
    {
        var lost = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var silo = new UserSilo
        {
            Configure = options =>
                (options.Bootstrap, options.OnLost) = (["a", "b", "c"], reason =>
                    Task.FromResult(lost.TrySetResult(reason))
                ),
        };
        await silo.InitializeAsync();

        await silo.Get<IClusterMembershipService>().TryKill(silo.Get<ILocalSiloDetails>().SiloAddress);

        Assert.Contains("dead", await lost.Task.WaitAsync(Hanging.Limit, Token), StringComparison.OrdinalIgnoreCase);
        await silo.FatalErrors.Ended.WaitAsync(Hanging.Limit, Token);
    }

    [Fact]
    public void Only_the_first_error_is_reported_and_the_process_ends_after_the_report()
    {
        var reports = new List<(string Reason, bool HadEnded)>();
        var report = Report(Hanging.Limit, async reason =>
        {
            await Task.Yield();
            reports.Add((reason, _process.Ended.IsCompleted));
        });

        report.OnFatalException(context: "first", exception: new IOException("outer", new IOException("cause")));
        report.OnFatalException(context: "second");

        Assert.Equal([("first outer: cause", false)], reports);
    }

    [Fact]
    public void The_process_ends_although_the_report_throws()
    {
        Report(Hanging.Limit, _ => throw new FormatException()).OnFatalException();

        Assert.True(_process.Ended.IsCompleted);
    }

    [Fact]
    public async Task The_process_ends_although_the_report_hangs()
    {
        await Task.Run(() => Report(TimeSpan.Zero, _ => new TaskCompletionSource().Task).OnFatalException(), Token)
            .WaitAsync(Hanging.Limit, Token);

        Assert.True(_process.Ended.IsCompleted);
    }

    private LossReport Report(TimeSpan limit, Func<string, Task> onLost) =>
        new(_process, onLost, limit, NullLogger<LossReport>.Instance);
}
