using System.Collections.Frozen;
using GrainDb.Grains.Placement.Links;
using GrainDb.Membership.Files;
using GrainDb.Membership.Wire;

namespace GrainDb.Membership;

/// <summary>
/// This node's dealings with the nodes of other regions: it exchanges address books with them, asks them about tokens,
/// and opens links to their cluster ports. Nothing in the node's own group waits for any of this.
/// </summary>
/// <param name="newHeartbeat">Makes a heartbeat with the address book.</param>
/// <param name="seeds">The addresses of <c>--join</c>.</param>
/// <param name="addresses">The nodes of all regions.</param>
/// <param name="open">Opens a link.</param>
internal sealed class OtherRegions(
    Func<Heartbeat> newHeartbeat,
    IReadOnlyList<string> seeds,
    AddressBook addresses,
    ClusterClient client,
    Func<NodeAddress, CancellationToken, Task<Stream>> open,
    TimeProvider time
) : IRegionNetwork
{
    /// <summary>
    /// Between two exchanges with one node while this node's book stays the same. A node whose book changes tells the
    /// others at once.
    /// </summary>
    private static readonly TimeSpan QuietInterval = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);

    /// <summary>The last exchange with each address. Only ticks use it.</summary>
    private Dictionary<string, (Task<long?> Digest, long Began)> _exchanges = [];

    private volatile NodeAddress[] _remote = [];
    private volatile FrozenDictionary<string, string> _nodes = FrozenDictionary<string, string>.Empty;
    private Func<Stream, Task>? _listener;

    public IReadOnlyDictionary<string, string> Nodes => _nodes;

    /// <summary>Serves a link for the newest silo of this process; null while none listens.</summary>
    public Func<Stream, Task>? Listener => Volatile.Read(ref _listener);

    public Task<Stream> ConnectAsync(string node, CancellationToken cancellationToken) =>
        Array.Find(addresses.Entries, entry => entry.Node == node) is { } known
            ? open(known, cancellationToken)
            : Task.FromException<Stream>(new IOException($"the address of node {node} is unknown"));

    public IDisposable Listen(Func<Stream, Task> serve)
    {
        Volatile.Write(ref _listener, serve);
        return new Listening(this, serve);
    }

    /// <summary>Takes note of the address book, and begins the exchanges that are due. One caller at a time.</summary>
    /// <param name="isStranger">Whether a node is known to be no part of the database.</param>
    /// <param name="ending">The process ends.</param>
    public void Tick(Func<string, bool> isStranger, CancellationToken ending)
    {
        NodeAddress[] remote =
        [
            .. addresses.Entries.Where(entry => addresses.IsRemote(entry.Region) && !isStranger(entry.Node)),
        ];
        if (!remote.SequenceEqual(_remote))
            (_remote, _nodes) = (
                remote,
                remote.ToFrozenDictionary(entry => entry.Node, entry => entry.Region!, StringComparer.Ordinal)
            );
        if (remote.Length == 0)
            return;
        _exchanges = remote
            .Select(entry => entry.Address)
            .Union(seeds, StringComparer.Ordinal)
            .ToDictionary(
                address => address,
                address =>
                    _exchanges.TryGetValue(address, out var last) && !IsDue(last.Digest, last.Began)
                        ? last
                        : (ExchangeAsync(address, ending), time.GetTimestamp()),
                StringComparer.Ordinal
            );
    }

    /// <summary>
    /// Shows a token that this node's group does not know to one node of each other region. The group that has made it
    /// answers with a certificate.
    /// </summary>
    public async Task<CertificateAnswer> AdmitAsync(CertificateOrder order)
    {
        var verdict = Verdict.BadToken;
        var asked = _remote
            .Shuffle()
            .DistinctBy(entry => entry.Region, StringComparer.Ordinal)
            .Select(async entry =>
                (
                    entry.Region,
                    (await client.TryAsync(entry.Address, Calls.Admit, order, CancellationToken.None)).Answer
                )
            );
        await foreach (var done in Task.WhenEach(asked))
        {
            var (region, answer) = await done;
            if (answer is null)
                verdict = new Verdict(
                    VerdictKind.Wait,
                    $"its region does not know the token, and region {region} does not respond"
                );
            else if (answer.Verdict != Verdict.BadToken)
                return answer;
        }

        return new CertificateAnswer(verdict);
    }

    private bool IsDue(Task<long?> exchange, long began) =>
        exchange switch
        {
            { IsCompleted: false } => false,
            { IsCompletedSuccessfully: true, Result: { } digest } => digest != addresses.Digest
                || time.GetElapsedTime(began) > QuietInterval,
            _ => time.GetElapsedTime(began) > RetryPause,
        };

    /// <summary>Compares digests first, so equal books are not sent.</summary>
    /// <returns>The digest of the book that the other node has got; null if it did not answer.</returns>
    private async Task<long?> ExchangeAsync(string address, CancellationToken ending)
    {
        var heartbeat = newHeartbeat();
        var (answer, _) = await client.TryAsync(
            address,
            Calls.HeartbeatToRegion,
            heartbeat with
            {
                Addresses = null,
            },
            ending
        );
        if (answer?.Addresses is { } theirs)
        {
            addresses.Merge(theirs);
            (answer, _) = await client.TryAsync(address, Calls.HeartbeatToRegion, heartbeat = newHeartbeat(), ending);
        }

        return answer is null ? null : heartbeat.Digest;
    }

    /// <summary>A silo that was given up may end its listening after its successor has begun.</summary>
    private sealed class Listening(OtherRegions regions, Func<Stream, Task> serve) : IDisposable
    {
        public void Dispose() => Interlocked.CompareExchange(ref regions._listener, null, serve);
    }
}
