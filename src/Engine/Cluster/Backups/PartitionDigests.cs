using System.Security.Cryptography;
using System.Text;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Tells from the roots of the replicas' hash trees that an eventual keyspace has not changed. Pure. A backup takes the
/// digest before and after it reads the keys, and keeps it only if both are equal.
/// </summary>
internal static class PartitionDigests
{
    /// <summary>Whether an answer is that of a replica that counts for reads.</summary>
    public static bool Counts(ExchangeAnswer? answer) =>
        answer is { Outcome: EventualOutcome.Done, NeedsRepair: false };

    /// <summary>
    /// Digests the answers of a quorum of each partition. Returns null if the replicas of one differ. The epoch belongs
    /// to the digest: a root returns when a new key is deleted and forgotten, and the part may have that key.
    /// </summary>
    public static string? Of(IEnumerable<IEnumerable<ExchangeAnswer?>> partitions)
    {
        var states = new List<(ulong Root, long Epoch)>();
        foreach (var answers in partitions)
        {
            var done = answers.OfType<ExchangeAnswer>().Where(answer => answer.Outcome == EventualOutcome.Done);
            if (done.Select(answer => (answer.Root, answer.Epoch)).Distinct().ToList() is not [var agreed])
                return null;
            states.Add(agreed);
        }

        var text = string.Concat(states.Select(state => $"{state.Root:x16}{state.Epoch:x16}"));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(text)));
    }
}
