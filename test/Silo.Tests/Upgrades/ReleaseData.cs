namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>Today's server on one of everything, as the last release wrote it. Subclasses have earlier ones.</summary>
public class ReleaseData : IAsyncLifetime
{
    private ReleaseServer? _server;

    public ReleaseData()
        : this("ec070039") { }

    protected ReleaseData(string release) => (Release, Archive) = (release, new ReleaseArchive(release));

    internal string Release { get; }

    internal ReleaseArchive Archive { get; }

    internal ReleaseServer Server => _server!;

    /// <summary>What the release answered to reads.</summary>
    internal IReadOnlyList<ReadAnswer> Before { get; private set; } = [];

    /// <summary>What today's server answers to the same reads, before anything else is asked of it.</summary>
    internal IReadOnlyList<ReadAnswer> Now { get; private set; } = [];

    internal Warehouse Warehouse { get; } = new();

    public async ValueTask InitializeAsync()
    {
        var warehouse = await Warehouse.StartAsync();
        _server = new ReleaseServer(
            Archive,
            ("SagaTargets", warehouse.GetLeftPart(UriPartial.Authority)),
            ("SagaServices:warehouse:Url", warehouse.AbsoluteUri),
            ("SagaServices:warehouse:Actions:pick", "return"),
            ("SagaServices:warehouse:Actions:pack", ""),
            ("SagaServices:warehouse:Actions:weigh", "")
        );
        await _server.ReadyAsync();
        Before = Archive.Answers();
        Now = await _server.ReadAgainAsync(Before);
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
        await Warehouse.DisposeAsync();
        Archive.Dispose();
        GC.SuppressFinalize(this);
    }

    internal Task<ReadAnswer> ReadAsync(string path) => Server.ReadAsync(path);
}
