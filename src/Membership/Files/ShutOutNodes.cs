using System.Security.Cryptography.X509Certificates;
using GrainDb.Membership.Trust;

namespace GrainDb.Membership.Files;

/// <summary>
/// The removed nodes that this node's ports refuse. The group's leader tells them with its answer to a heartbeat.
/// </summary>
internal sealed class ShutOutNodes
{
    private volatile Removal[] _entries = [];

    public Removal[] Entries
    {
        get => _entries;
        set => _entries = value;
    }

    /// <summary>Differs between different lists, so that equal ones need not be sent. Zero for none.</summary>
    public static long DigestOf(IEnumerable<Removal> removals) =>
        removals.Aggregate(0L, (digest, removal) =>
            unchecked(
                (digest * 1_000_003)
                + BitConverter.ToInt64(removal.Incarnation.ToByteArray())
                + (removal.IsNameReused ? 1 : 2)
            )
        );

    public bool Refuses(X509Certificate2 certificate) =>
        _entries is [_, ..] entries
        && CertificateHolder.Of(certificate) is var holder
        && Array.Exists(entries, removal => removal.Covers(holder));
}
