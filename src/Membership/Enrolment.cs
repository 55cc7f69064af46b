using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Membership.Files;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;
using GrainDb.Membership.Wire;
using Microsoft.Extensions.Logging;

namespace GrainDb.Membership;

/// <summary>
/// Provides a starting node with a valid certificate: the one that it has, one that it signs itself as the first node
/// or as a voter whose certificate has ended, or one for its join token. A newcomer (1) asks an address of
/// <c>--join</c> for the cluster's authority, (2) compares it with the fingerprint in its token, and only then
/// (3) sends the token and a public key, over a connection that this authority vouches for. (4) If the group of another
/// region has admitted it, it asks whether it founds its own region.
/// </summary>
internal sealed class Enrolment(
    MemberOptions options,
    Sender self,
    ClusterDirectory directory,
    TimeProvider time,
    ILogger logger
)
{
    private const int MaxTokenFileBytes = 4096;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ComplaintInterval = TimeSpan.FromSeconds(30);

    private readonly NameWait _name = new(time);
    private TimeBudget _untilComplaint = new(time, TimeSpan.FromSeconds(2));

    /// <summary>Waits as long as no node of the cluster answers.</summary>
    /// <exception cref="StartRefusedException">The node cannot join with these settings.</exception>
    public async Task<NodeCertificate> RunAsync(CancellationToken stopping)
    {
        var stored = directory.HasJoined ? directory.Founding?.Record.Region ?? directory.Origin?.Region : null;
        if (stored is not null && options.GivenRegion is { } given && given != stored)
        {
            throw new StartRefusedException(
                $"--region {given}: node {self.Node} belongs to region {stored}, and cannot change it. "
                    + "Remove the node from the database, and let a new one join"
            );
        }

        if (await TryFoundAsync(stopping) is { } first)
            return first;
        var known = directory.Certificate;
        if (known is not null && known.Node != self.Node)
            throw new StartRefusedException($"{directory.Path} belongs to node '{known.Node}', not to '{self.Node}'");
        if (known is not null && known.End > time.GetUtcNow())
            return known;
        if (known is not null && await TrySignAsync(known) is { } signed)
            return signed;
        if (options.TokenFile is null || (options.Join.Count == 0 && known is null))
            throw new StartRefusedException(RefusalReason(options, known));
        try
        {
            return await JoinAsync(known, stopping);
        }
        catch (StartRefusedException refusal) when (known is not null)
        {
            throw new StartRefusedException($"{refusal.Message}; {RefusalReason(options, known)}", refusal);
        }
    }

    /// <summary>
    /// Without this, voters whose certificates have all ended could elect no leader to sign new ones. The new one keeps
    /// the incarnation, by which the others refuse a node that was removed meanwhile.
    /// </summary>
    private async Task<NodeCertificate?> TrySignAsync(NodeCertificate ended)
    {
        if (await GroupReplica.FindAuthorityAsync(self.Node, directory, time, logger) is not { } authority)
            return null;
        var holder = CertificateHolder.Of(ended.Certificate);
        var signed = Sign(authority, holder.Incarnation ?? self.Incarnation, holder.IssuedAt);
        if (signed.End <= time.GetUtcNow())
            throw new StartRefusedException(
                $"the cluster's authority ended on {signed.End.UtcDateTime:u}; if the clock is right, stop all nodes, "
                    + "delete the directory `cluster` of each, and run `graindb migrate-membership` on one"
            );
        MembershipLog.SignedItself(logger, ended.End, signed.End);
        return directory.Certificate = signed;
    }

    private NodeCertificate Sign(Authority authority, Guid? incarnation, DateTimeOffset? admittedAt = null)
    {
        using var key = Authority.NewKey();
        var (publicKey, now) = (key.ExportSubjectPublicKeyInfo(), time.GetUtcNow());
        return NodeCertificate.Of(
            authority.Issue(self.Node, publicKey, options.CertificateHosts, now, incarnation, admittedAt),
            key
        );
    }

    private async Task<NodeCertificate> JoinAsync(NodeCertificate? ended, CancellationToken stopping)
    {
        while (true)
        {
            var (certificate, problem) = await TryJoinAsync(ended is null ? null : directory.Authority, stopping);
            if ((certificate ?? await TryFoundAsync(stopping)) is { } valid)
                return valid;
            if (Founding.IsPrepared(options.DataDirectory))
                problem +=
                    ". To be the first node of the database that init prepared here, "
                    + $"this node needs no {options.Names.Join}, or itself first in it";
            await PauseAsync(ended is null ? problem : $"{problem}; {RefusalReason(options, ended)}", stopping);
        }
    }

    /// <summary>What a node needs that has no valid certificate and cannot ask for one.</summary>
    public static string RefusalReason(MemberOptions options, NodeCertificate? ended)
    {
        var join = $"{options.Names.Join} and {options.Names.TokenFile}";
        return ended is not null
                ? $"the certificate of node {options.Name} ended on {ended.End.UtcDateTime:u}; "
                    + "if the clock is right, start the other nodes, make a token with `graindb tokens create`, "
                    + $"and start this one with {join}"
            : Founding.HasData(options.NodeDirectory)
                ? $"node {options.Name} has data, but no membership: give {options.Names.Membership} as before, or "
                    + $"change the database over with `graindb migrate-membership` on one node and {join} on the others"
            : $"node {options.Name} belongs to no cluster: to join one, also after the loss of this node's disk, "
                + $"give {join}, or {options.Names.Membership}. Only for a new database, run `graindb init`";
    }

    private Task PauseAsync(string problem, CancellationToken stopping)
    {
        directory.ThrowIfLost();
        if (_untilComplaint.IsOver)
        {
            _untilComplaint = new TimeBudget(time, ComplaintInterval);
            MembershipLog.WaitingToJoin(logger, problem);
        }

        return Task.Delay(Pause, time, stopping);
    }

    /// <summary>
    /// Null unless this is the first node of a group. A node that is told to join another one is not, although it may
    /// have a copy of what <c>init</c> made.
    /// </summary>
    private async Task<NodeCertificate?> TryFoundAsync(CancellationToken stopping)
    {
        if (
            Founding.IsPrepared(options.DataDirectory)
            && !directory.HasJoined
            && !Founding.HasData(options.NodeDirectory)
            && await IsFirstToJoinAsync(stopping)
        )
        {
            if (options.IsWitness)
                throw new StartRefusedException(
                    "--witness: a witness holds no keys, so it cannot be the first node of a database"
                );
            await RefuseSecondDatabaseAsync(stopping);
            Founding.TryClaim(options.DataDirectory, directory);
        }

        if (directory.Founding is not { } founding)
            return null;
        var (record, firstKey) = founding;
        if (options.Join.Count > 0 && ReadToken() is { } token && !IsNamedBy(token, record.Authority.Certificate))
        {
            throw new StartRefusedException(
                $"node {self.Node} would begin a cluster, but its token is of another one. "
                    + "Only one node runs init or migrate-membership; "
                    + $"to join the other cluster, delete {directory.Path}. If this is that node, replace the old token"
            );
        }

        if (firstKey is not null)
            record = record with
            {
                Founder = self.Node,
                Region = record.Region ?? options.Region,
                FirstRegion = record.Region ?? options.Region,
            };
        (directory.Founding, directory.Claim) = (founding with { Record = record }, null);
        (directory.Authority, directory.FirstKey, directory.Origin) = (
            record.Authority.Certificate + "\n",
            firstKey,
            new Origin(record.Founder, record.Region) { AwaitedNodes = founding.AwaitedNodes }
        );
        return directory.Certificate = Sign(record.Authority, self.Incarnation);
    }

    /// <summary>
    /// Only a node that has joined answers at its cluster port. So somebody has run <c>init</c> again, as after the
    /// loss of the first node's disk.
    /// </summary>
    private async Task RefuseSecondDatabaseAsync(CancellationToken stopping)
    {
        using var anybody = ClusterClient.Unchecked();
        var answers = await Task.WhenAll(
            options.Join.Select(address => anybody.TryAsync(address, Calls.Authority, "", stopping))
        );
        if (Array.FindIndex(answers, answer => answer.Answer is not null) is >= 0 and var index)
        {
            throw new StartRefusedException(
                $"init prepared a new database in {options.DataDirectory}, "
                    + $"but a cluster already runs at {options.Join[index]}. "
                    + $"To join that one, empty the directory and give {options.Names.TokenFile} a token of it"
            );
        }
    }

    private async Task<bool> IsFirstToJoinAsync(CancellationToken stopping)
    {
        if (options.Join is not [var first, ..] || first.Equals(self.Address, StringComparison.OrdinalIgnoreCase))
            return true;
        try
        {
            var (named, own) = (new Uri($"https://{first}"), new Uri($"https://{self.Address}"));
            return named.Port == own.Port
                && (await Dns.GetHostAddressesAsync(named.IdnHost, stopping)).Contains(options.Host.Address);
        }
        catch (SocketException)
        {
            return false; // the name may have an address at the next attempt
        }
    }

    /// <param name="ownAuthority">
    /// The authority of a node whose certificate has ended. Such a node joins no other cluster.
    /// </param>
    /// <param name="stopping">The process ends.</param>
    private async Task<(NodeCertificate? Certificate, string Problem)> TryJoinAsync(
        string? ownAuthority,
        CancellationToken stopping
    )
    {
        if (ReadToken() is not { } token)
            return (null, $"{options.TokenFile} is missing or empty");
        if (ownAuthority is not null && Authority.FingerprintOf(ownAuthority) != token.Fingerprint)
            throw new StartRefusedException(
                $"{options.Names.TokenFile} {options.TokenFile}: "
                    + $"the token is of another cluster than {directory.Path}"
            );
        using var anybody = ClusterClient.Unchecked();
        var region = ownAuthority is null ? options.GivenRegion : directory.Origin?.Region;
        var inRegion = (directory.Addresses ?? [])
            .Where(entry => entry.Region is null || entry.Region == region)
            .Select(entry => entry.Address);
        var addresses = options
            .Join.Union(inRegion, StringComparer.Ordinal)
            .Where(address => address != self.Address)
            .ToList();
        var answers = await Task.WhenAll(
            addresses.Select(address => anybody.ProbeAsync(address, Calls.Authority, "", stopping))
        );
        var problems = new List<string>();
        foreach (var (address, (authority, silence, _)) in addresses.Zip(answers))
        {
            var (certificate, problem) =
                authority is null ? (null, silence)
                : IsNamedBy(token, authority)
                    ? await TryJoinAsync(self with { Region = region }, address, authority, token, stopping)
                : (null, "it is of another cluster than the token");
            if (certificate is not null)
                return (certificate, "");
            problems.Add($"{address}: {problem}");
        }

        if (answers.Length > 0 && answers.All(answer => answer.Answer is { } authority && !IsNamedBy(token, authority)))
            throw new StartRefusedException(
                $"{options.Names.TokenFile} {options.TokenFile}: "
                    + $"the token is of another cluster than {string.Join(", ", addresses)}; it was not sent"
            );
        if (
            addresses
                .Zip(answers)
                .Any(each =>
                    each.Second is { Answer: null, HasReplied: true }
                    && options.Join.Contains(each.First, StringComparer.Ordinal)
                )
        )
            problems.Add(
                $"{options.Names.Join} needs the cluster port of a running node ({options.Names.ClusterPort}, "
                    + $"{NodeAddressing.DefaultClusterPort} by default), not its port for HTTP"
            );
        return (null, problems.Count == 0 ? $"{options.Names.Join} names no other node" : string.Join("; ", problems));
    }

    private async Task<(NodeCertificate? Certificate, string Problem)> TryJoinAsync(
        Sender sender,
        string address,
        string authority,
        JoinToken token,
        CancellationToken stopping
    )
    {
        using var key = Authority.NewKey();
        using var cluster = ClusterClient.Of(new ClusterTrust(authority), own: null);
        var (answer, problem) = await cluster.TryAsync(
            address,
            Calls.Join,
            new(sender, key.ExportSubjectPublicKeyInfo(), options.CertificateHosts, token.Text),
            stopping
        );
        if (answer is null || !_name.IsDone(answer.Verdict))
            return (null, answer?.Verdict.Reason ?? problem);
        var (certificate, region) = (
            NodeCertificate.Of(answer.Certificate!, key),
            answer.Region is null ? null : sender.Region ?? answer.Region
        );
        var founding =
            region != answer.Region && !directory.HasJoined
                ? await ClaimAsync(region!, answer, new ClusterTrust(authority), certificate, stopping)
                : null;

        // Only the certificate that the fingerprint vouches for is kept, not what else the text may contain.
        using var vouched = X509Certificate2.CreateFromPem(authority);
        (directory.Authority, directory.Origin, directory.Addresses) = (
            vouched.ExportCertificatePem() + "\n",
            new Origin(answer.Founder, region),
            answer.Addresses
        );
        if (founding is null)
        {
            directory.Claim = null;
            return (directory.Certificate = certificate, "");
        }

        directory.Founding = new FoundingFile(founding, FirstKey: null);
        MembershipLog.FoundsRegion(logger, region!);
        return (await TryFoundAsync(stopping), "");
    }

    /// <summary>
    /// Asks one node of the first region and one of this node's own, until either has an answer from its leader.
    /// </summary>
    /// <returns>The first value of the region's group if this node founds it; otherwise null.</returns>
    private async Task<ClusterRecord?> ClaimAsync(
        string region,
        CertificateAnswer admission,
        ClusterTrust trust,
        NodeCertificate certificate,
        CancellationToken stopping
    )
    {
        var claim = directory.Claim = new RegionClaim(region, self.Node, directory.Claim?.Id ?? Guid.NewGuid());
        var deciders = admission
            .Addresses!.Where(entry =>
                entry.Node != self.Node && (entry.Region == region || entry.Region == admission.FirstRegion)
            )
            .ToList();
        using var cluster = ClusterClient.Of(trust, () => certificate);
        while (true)
        {
            var asked = deciders
                .Shuffle()
                .DistinctBy(entry => entry.Region, StringComparer.Ordinal)
                .Select(entry => cluster.TryAsync(entry.Address, Calls.Claim, claim, stopping));
            await foreach (var done in Task.WhenEach(asked))
            {
                if ((await done).Answer is { } answer && _name.IsDone(answer.Verdict))
                    return answer.Founding;
            }

            await PauseAsync(
                $"no group of region {region} responds, and neither does that of region {admission.FirstRegion}, "
                    + "which founds new regions",
                stopping
            );
        }
    }

    private static bool IsNamedBy(JoinToken token, string authority)
    {
        try
        {
            return Authority.FingerprintOf(authority) == token.Fingerprint;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    /// <summary>
    /// Null while the file is missing or empty: it may be on its way to this host. A byte-order mark chooses the
    /// encoding.
    /// </summary>
    private JoinToken? ReadToken()
    {
        if (string.IsNullOrEmpty(options.TokenFile) || !PathStatus.Exists(options.TokenFile))
            return null;
        using var reader = new StreamReader(options.TokenFile);
        var text = new char[MaxTokenFileBytes];
        var length = reader.ReadBlock(text);
        return length == 0
            ? null
            : JoinToken.Parse(new string(text, 0, length))
                ?? throw new StartRefusedException(
                    $"{options.Names.TokenFile} {options.TokenFile}: holds no join token; "
                        + "that is one line which begins with gdbjoin_"
                );
    }
}
