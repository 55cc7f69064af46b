using System.Net;
using System.Net.Sockets;
using GrainDb.Silo.Tests.Membership;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>
/// What a supervisor and its probes need of the program. <c>test/Delivery</c> runs it under systemd and podman.
/// </summary>
public sealed class ServiceTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = TestPorts.Take();

    public ServiceTests() => Assert.SkipUnless(OperatingSystem.IsLinux(), "needs the tools of Linux");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Live => $"http://127.0.0.1:{_port}/health/live";

    public void Dispose() => _directory.Dispose();

    [LongFact]
    public async Task A_node_without_a_terminal_ignores_SIGHUP()
    {
        await using var process = Start("exec env --default-signal=HUP setsid \"$0\" \"$@\"");
        await process.AnswersAsync(Live, HttpStatusCode.OK, Token);

        process.HangUp();

        await Members.UntilAsync(() =>
            process.HasExited || process.Errors.Contains("SIGHUP is ignored", StringComparison.Ordinal)
        );
        await process.AnswersAsync(Live, HttpStatusCode.OK, Token);
        process.Terminate();
        await process.EndsWellAsync(Token);
    }

    [LongFact]
    public async Task A_node_in_a_terminal_ends_at_SIGHUP()
    {
        // script(1) runs the command in a new terminal, and ends with its exit code.
        await using var terminal = Start(
            "SHELL=/bin/sh exec script -qec \"echo \\$\\$ >pid; exec env --default-signal=HUP '$0' $*\" /dev/null"
        );
        await terminal.AnswersAsync(Live, HttpStatusCode.OK, Token);
        var node = int.Parse(await File.ReadAllTextAsync(_directory["pid"], Token), provider: null);

        Assert.Equal(0, GrainDbProcess.SendSignal(node, 1));

        Assert.Equal(128 + 1, await terminal.ExitAsync(Token));
    }

    [LongFact]
    public async Task Probes_are_answered_while_an_application_leaks_connections()
    {
        const int Limit = 64; // the least that a node allows
        await using var process = Start("ulimit -n 448 && exec \"$0\" \"$@\"");
        await process.AnswersAsync(Live, HttpStatusCode.OK, Token);
        var leaked = new List<HttpClient>();
        try
        {
            // Each client keeps its connection. The last ones get one only when the node closes an earlier one.
            while (leaked.Count < Limit + 16)
            {
                leaked.Add(new HttpClient());
                await Members.UntilAsync(() => IsLiveAsync(leaked[^1]));
            }

            await process.AnswersAsync(Live, HttpStatusCode.OK, Token);
            await Members.UntilAsync(() => process.Errors.Contains("[9011]", StringComparison.Ordinal));
        }
        finally
        {
            leaked.ForEach(client => client.Dispose());
        }
    }

    [LongTheory]
    [InlineData("/proc/$$/fd/2", "<4>", "<3>")]
    [InlineData("/proc/$$/fd/1", "", "")]
    public async Task Lines_have_a_priority_only_if_standard_error_is_the_stream_of_the_journal(
        string stream,
        string warning,
        string error
    )
    {
        using var journal = new TcpListener(IPAddress.Loopback, 0);
        journal.Start();
        await using var process = Start(
            $"exec 2>/dev/tcp/127.0.0.1/{((IPEndPoint)journal.LocalEndpoint).Port}; "
                + $"export JOURNAL_STREAM=$(stat -Lc %d:%i {stream}) OTEL_TRACES_EXPORTER=zipkin; "
                + "\"$0\" --no-such-option; ulimit -n 1024 && exec \"$0\" \"$@\""
        );
        using var accepted = await journal.AcceptTcpClientAsync(Token);
        using var reader = new StreamReader(accepted.GetStream());
        var reading = reader.ReadToEndAsync(Token);
        await process.StartEnded.WaitAsync(Hanging.Limit, Token);
        process.Terminate();
        await process.EndsWellAsync(Token);

        var lines = await reading;
        Assert.StartsWith("graindb ready ", process.Output, StringComparison.Ordinal);
        Assert.Matches($"(?m)^{error}graindb: .*--no-such-option", lines);
        Assert.Matches($"(?m)^{warning}graindb: WARNING: OTEL_TRACES_EXPORTER", lines);
        Assert.Matches($@"(?m)^{warning}\d\S+ warn: \S+\[1170\]", lines); // of the low limit of open files
    }

    private async Task<bool> IsLiveAsync(HttpClient client)
    {
        try
        {
            using var answer = await client.GetAsync(new Uri(Live), Token);
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    /// <param name="script">Starts the program <c>$0</c> with its arguments.</param>
    private GrainDbProcess Start(string script) =>
        GrainDbProcess.StartThrough(
            ["bash", "-c", script, GrainDbProcess.Binary],
            _directory.Path,
            new Dictionary<string, string>(StringComparer.Ordinal),
            "--nodes=1",
            $"--http=http://127.0.0.1:{_port}"
        );
}
