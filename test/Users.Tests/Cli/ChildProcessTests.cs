using GrainDb.Cli.Leases;

namespace GrainDb.Cli.Tests;

/// <summary>The signals of the command of <c>lock</c>. Named pipes tell the test how far a script is.</summary>
public sealed class ChildProcessTests : IDisposable
{
    private const string NeedsLinux = "reads /proc";

    private static readonly TimeSpan Long = TimeSpan.FromHours(1);

    private readonly TemporaryDirectory _folder = new();

    public static bool IsLinux => OperatingSystem.IsLinux();

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact(Skip = NeedsLinux, SkipUnless = nameof(IsLinux))]
    public async Task A_descendant_that_outlives_the_command_is_asked_to_stop_and_awaited()
    {
        using var child = await StartAsync(
            """sh -c 'trap "echo >stopping; read x <go; echo >stopped; exit" TERM; sleep 600 & echo >ready; wait'; :""",
            ChildProcess.TrySend
        );
        await ReadAsync("ready");

        var ending = child.EndAsync(Long, Assert.Fail, CancellationToken.None);
        await ReadAsync("stopping");
        Assert.False(ending.IsCompleted);
        await GoAsync();

        Assert.Equal(143, await ending.WaitAsync(Hanging.Limit, Ending));
        Assert.True(File.Exists(PathOf("stopped")));
    }

    [Fact(Skip = NeedsLinux, SkipUnless = nameof(IsLinux))]
    public async Task A_descendant_that_outlives_the_command_is_killed_after_a_loss()
    {
        using var child = await StartAsync(
            """sh -c 'trap "echo >stopping" TERM; echo $$ >ready; while :; do sleep 600 & wait; done'; :""",
            ChildProcess.TrySend
        );
        var descendant = (await ReadAsync("ready")).Trim();
        using var lost = new CancellationTokenSource();
        var ending = child.EndAsync(Long, Assert.Fail, lost.Token);
        await ReadAsync("stopping");

        await lost.CancelAsync();

        await ending.WaitAsync(Hanging.Limit, Ending);
        Assert.Null(new FileInfo($"/proc/{descendant}/cwd").LinkTarget);
    }

    [Fact(Skip = NeedsLinux, SkipUnless = nameof(IsLinux))]
    public async Task A_command_that_refuses_signals_is_reported_and_awaited()
    {
        using var child = await StartAsync("echo >ready; read x <go; exit 7", (_, _) => false);
        await ReadAsync("ready");
        var reports = new List<string>();

        var ending = child.EndAsync(TimeSpan.Zero, reports.Add, new CancellationToken(canceled: true));
        Assert.False(ending.IsCompleted);
        await GoAsync();

        Assert.Equal(7, await ending.WaitAsync(Hanging.Limit, Ending));
        Assert.Contains("cannot be signalled", Assert.Single(reports), StringComparison.Ordinal);
    }

    [Fact(Skip = NeedsLinux, SkipUnless = nameof(IsLinux))]
    public async Task The_command_does_not_ignore_sigpipe()
    {
        const int Sigpipe = 13;
        using var child = await StartAsync("grep SigIgn /proc/self/status >ready", ChildProcess.TrySend);

        var ignored = Convert.ToUInt64((await ReadAsync("ready"))["SigIgn:".Length..].Trim(), fromBase: 16);

        Assert.Equal(0UL, ignored & (1UL << (Sigpipe - 1)));
    }

    private async Task<ChildProcess> StartAsync(string script, Func<int, StopRequest, bool> trySend)
    {
        using var pipes = new ChildProcess(new("mkfifo", [PathOf("ready"), PathOf("stopping"), PathOf("go")]), trySend);
        await pipes.WaitAsync(Ending);
        return new(new("sh", ["-c", script]) { WorkingDirectory = _folder.Path }, trySend);
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name);

    private Task<string> ReadAsync(string pipe) =>
        Task.Run(() => File.ReadAllTextAsync(PathOf(pipe), Ending), Ending).WaitAsync(Hanging.Limit, Ending);

    private Task GoAsync() =>
        Task.Run(() => File.WriteAllTextAsync(PathOf("go"), "\n", Ending), Ending).WaitAsync(Hanging.Limit, Ending);
}
