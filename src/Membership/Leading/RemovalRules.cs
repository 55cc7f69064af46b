using GrainDb.Membership.Files;
using GrainDb.Membership.Trust;
using GrainDb.Membership.Wire;

namespace GrainDb.Membership.Leading;

/// <summary>A node as the catalog has it.</summary>
internal sealed record CatalogNode(string Name, Guid Incarnation, bool IsRemoved);

/// <summary>
/// What a leader decides about removed nodes. Such a node gets no certificate. Once it has no vote it starts no silo,
/// and when its last silo has ended, all ports refuse it. A voter keeps the ports: it may be the only one, and needs a
/// silo to learn who can take its vote.
/// </summary>
/// <remarks>
/// If all but the catalog's incarnation were refused, a node that ran with an empty directory by mistake could not
/// return with its real one.
/// </remarks>
internal static class RemovalRules
{
    /// <summary>So many of the newest removals stay, however old they are.</summary>
    public const int KeptRemovals = 256;

    /// <summary>How long the silo of a removed node may go on, so that its operator can stop it in order.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMinutes(10);

    /// <summary>The removals after a look at the catalog.</summary>
    /// <param name="known">The removals so far.</param>
    /// <param name="nodes">The nodes in the catalog; none if the leader does not have it.</param>
    /// <param name="votes">Whether a node of this name votes in the group.</param>
    /// <param name="mayRun">Whether a silo of this name runs, or the group cannot know.</param>
    public static List<Removal> Next(
        IReadOnlyList<Removal> known,
        IReadOnlyList<CatalogNode> nodes,
        Func<string, bool> votes,
        Func<string, bool> mayRun,
        DateTimeOffset now
    )
    {
        var added = nodes
            .Where(row => row.IsRemoved && known.All(old => old.Incarnation != row.Incarnation))
            .Select(row => new Removal(row.Name, row.Incarnation, now));

        // The catalog no longer has a removal whose name is reused, and after a lifetime no certificate needs it.
        // But a former voter can sign itself a new one, so the newest stay longer.
        return
        [
            .. known
                .Where(
                    (old, index) =>
                        !old.IsNameReused
                        || now - old.NotedAt <= Authority.NodeLifetime
                        || known.Count - index <= KeptRemovals
                )
                .Concat(added)
                .Select(Advance),
        ];

        Removal Advance(Removal removal)
        {
            var isReused =
                removal.IsNameReused
                || nodes.Any(row => row.Name == removal.Node && row.Incarnation != removal.Incarnation);
            var isOver = !votes(removal.Node) && (!mayRun(removal.Node) || now - removal.NotedAt > Grace);
            return removal with { IsNameReused = isReused, IsShutOut = removal.IsShutOut || isReused || isOver };
        }
    }

    /// <summary>Null unless the sender, or the certificate that it has shown, is of a removed node.</summary>
    public static Verdict? FindObjection(IEnumerable<Removal> removals, Sender sender, CertificateHolder? shown) =>
        removals.Any(removal =>
            removal.Incarnation == sender.Incarnation
            || (shown is not null && (removal.Covers(shown) || IsOfEarlierDirectory(removal, shown)))
        )
            ? new Verdict(VerdictKind.Refused, Explain(sender.Node))
            : null;

    /// <summary>
    /// The same for the start of a silo, which a removed voter still may. Votes are known by name, so a vote does not
    /// count for a node that is shut out: it may be its successor's.
    /// </summary>
    public static Verdict? FindObjectionToSilo(
        IEnumerable<Removal> removals,
        Func<string, bool> votes,
        Sender sender,
        CertificateHolder shown
    ) => FindObjection(removals.Where(removal => removal.IsShutOut || !votes(removal.Node)), sender, shown);

    public static string Explain(string node) =>
        $"node {node} was removed from the cluster; to join again, start it with an empty data directory and a token";

    /// <summary>Whether the certificate is from a directory that the node had before the removed one.</summary>
    private static bool IsOfEarlierDirectory(Removal removal, CertificateHolder shown) =>
        removal.Covers(shown with { Incarnation = null });
}
