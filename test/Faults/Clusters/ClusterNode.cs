using System.Diagnostics;
using System.Globalization;
using System.Net;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Clusters;

/// <summary>
/// One node: its place on the network and on disk, which stay, and its process, which comes and goes.
/// </summary>
internal sealed class ClusterNode : IAsyncDisposable
{
    private readonly INodeNetwork _network;
    private readonly string _workingDirectory;
    private readonly string[] _arguments;
    private readonly List<string> _earlierLogs = [];
    private GrainDbProcess? _process;

    public ClusterNode(
        int number,
        INodeNetwork network,
        string workingDirectory,
        string clusterId,
        IReadOnlyList<string> membership
    )
    {
        _network = network;
        _workingDirectory = workingDirectory;
        Number = number;
        Url = $"http://{network.AddressOf(number)}:{network.TakePort()}";
        DataRoot = Path.Combine(workingDirectory, $"data{number}");
        _arguments =
        [
            "--node",
            Name,
            "--http",
            Url,
            "--silo-port",
            network.TakePort().ToString(CultureInfo.InvariantCulture),
            "--gateway-port",
            network.TakePort().ToString(CultureInfo.InvariantCulture),
            "--advertise",
            network.AddressOf(number),
            "--data",
            DataRoot,
            .. membership,
            "--cluster-id",
            clusterId,
            .. network.Options,
        ];
    }

    public int Number { get; }

    public string Name => $"node{Number}";

    /// <summary>Set before its first start; null in a cluster without regions.</summary>
    public string? Region { get; set; }

    public string Url { get; }

    /// <summary>
    /// What <c>--data</c> names. A file system of its own can be mounted here while the node is down.
    /// </summary>
    public string DataRoot { get; }

    /// <summary>The node's data directory.</summary>
    public string DataDirectory => Path.Combine(DataRoot, Name);

    /// <summary>The file system of its own that the node's data is on; null when there is none.</summary>
    public SmallDisk? Disk { get; private set; }

    public VolatileDisk? VolatileDisk { get; private set; }

    public FaultyDisk? FaultyDisk { get; private set; }

    /// <summary>Settings that are no command line options, given to its processes from the next start on.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; set; } = new Dictionary<string, string>();

    /// <summary>The <c>graindb</c> that its next start runs.</summary>
    public string Program { get; set; } = GrainDbProcess.Binary;

    public int ProcessId => Process.Id;

    /// <summary>
    /// The bytes that its present process has passed to <c>write</c> and its like. Sockets use <c>send</c>, which is
    /// not counted. Only on Linux.
    /// </summary>
    public long WrittenBytes =>
        long.Parse(
            File.ReadLines($"/proc/{ProcessId}/io")
                .Single(line => line.StartsWith("wchar:", StringComparison.Ordinal))
                .Split(' ')[1],
            CultureInfo.InvariantCulture
        );

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>Standard error of all its processes so far.</summary>
    public string Log => string.Concat([.. _earlierLogs, _process?.Errors ?? ""]);

    /// <summary>Standard output of its current process.</summary>
    public string Output => Process.Output;

    /// <summary>How often its current process said that it is back after it was declared dead.</summary>
    public int Comebacks => Process.Errors.AsSpan().Count("it was away because it was declared dead");

    private GrainDbProcess Process => _process ?? throw new InvalidOperationException($"{Name} was never started");

    /// <summary>Gives the node, before its first start, a disk of this size.</summary>
    public void MountDisk(int megabytes) => Disk = SmallDisk.Mount(DataRoot, megabytes);

    /// <summary>Gives the node, before its first start, a disk whose power can be cut.</summary>
    public void MountVolatileDisk() => VolatileDisk = new(DataRoot);

    /// <summary>Gives the node, before its first start, a disk whose calls can fail.</summary>
    public void MountFaultyDisk() => FaultyDisk = new(DataRoot);

    public void Start()
    {
        if (IsRunning)
            throw new InvalidOperationException($"{Name} runs");
        Directory.CreateDirectory(DataRoot);
        if (_process is not null)
            _earlierLogs.Add(_process.Errors);
        _process = GrainDbProcess.StartThrough(
            [.. _network.LauncherOf(Number), Program],
            _workingDirectory,
            Environment,
            Region is null ? _arguments : [.. _arguments, "--region", Region]
        );
        StartingNodes.Add(_process);
    }

    /// <summary>Starts a second process on the node's directory, with ports of its own.</summary>
    public GrainDbProcess StartTwin() =>
        GrainDbProcess.Start(
            _workingDirectory,
            [
                .. _arguments.Select(
                    (argument, index) =>
                        _arguments.ElementAtOrDefault(index - 1) switch
                        {
                            "--http" => $"http://{_network.AddressOf(Number)}:{_network.TakePort()}",
                            "--silo-port" or "--gateway-port" or "--cluster-port" => $"{_network.TakePort()}",
                            _ => argument,
                        }
                ),
            ]
        );

    public Task ReadyAsync(CancellationToken cancellationToken) =>
        AnswersAsync("/health/ready", HttpStatusCode.OK, cancellationToken);

    public Task AnswersAsync(string path, HttpStatusCode status, CancellationToken cancellationToken) =>
        Process.AnswersAsync(Url + path, status, cancellationToken);

    /// <summary>Waits until its current process has logged a text.</summary>
    public async Task LogsAsync(string text, CancellationToken cancellationToken)
    {
        var waited = Stopwatch.StartNew();
        while (!Process.Errors.Contains(text, StringComparison.Ordinal))
        {
            if (waited.Elapsed > Hanging.Limit)
                throw new TimeoutException($"{Name} does not log '{text}': {Process.Errors}");
            await Task.Delay(50, cancellationToken); // between two looks at another process
        }
    }

    /// <summary>Waits as an operator does between two restarts.</summary>
    public Task MayStopAsync(CancellationToken cancellationToken) =>
        AnswersAsync("/health/may-stop", HttpStatusCode.OK, cancellationToken);

    /// <summary>SIGKILL; the process is gone when this returns.</summary>
    public async Task KillAsync(CancellationToken cancellationToken)
    {
        Process.Kill();
        await Process.ExitAsync(cancellationToken);
    }

    /// <summary>Waits until its process has ended by itself, and returns the exit code.</summary>
    public Task<int> EndsAsync(CancellationToken cancellationToken) => Process.ExitAsync(cancellationToken);

    public void Pause() => Process.Pause();

    public void Resume() => Process.Resume();

    /// <summary>SIGTERM; the exit code and how long it took to get there.</summary>
    public async Task<(int ExitCode, TimeSpan Took)> StopAsync(CancellationToken cancellationToken)
    {
        var took = Stopwatch.StartNew();
        Process.Terminate();
        return (await Process.ExitAsync(cancellationToken), took.Elapsed);
    }

    /// <summary>The disk is lost. The node must be down.</summary>
    public void LoseData()
    {
        if (IsRunning)
            throw new InvalidOperationException($"{Name} runs");
        Directory.Delete(DataDirectory, recursive: true);
    }

    public async ValueTask DisposeAsync()
    {
        if (IsRunning)
            Process.Kill();
        FaultyDisk?.Dispose(); // a killed process does not end while its call hangs there
        if (_process is not null)
            await _process.DisposeAsync();
        Disk?.Dispose();
        VolatileDisk?.Dispose();
    }
}
