using System.Runtime.InteropServices;
using GrainDb.Client;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Server.Backend;

/// <summary>
/// The keys for which delegates of this silo queue to write them. An update in a silo is quicker than the hand-over of
/// a claim, so it would beat one holder after the other. It therefore joins such a queue before its first put.
/// Thread-safe.
/// </summary>
internal sealed class QueuedKeys
{
    private readonly Lock _gate = new();
    private readonly Dictionary<QualifiedKey, int> _claims = [];

    public bool Contains(QualifiedKey key)
    {
        lock (_gate)
            return _claims.ContainsKey(key);
    }

    /// <summary>Counts the claim of an attempt until the result is disposed. Returns null if it has no keys.</summary>
    public IDisposable? Add(ClaimRequest<QualifiedKey>? claim)
    {
        if (claim is not { Keys: [_, ..] })
            return null;
        QualifiedKey[] keys = [.. claim.Keys.Where(each => !each.IsShared).Select(each => each.Key.Copy())];
        Count(keys, 1);
        return new Counted(this, keys);
    }

    private void Count(QualifiedKey[] keys, int change)
    {
        lock (_gate)
        {
            foreach (var key in keys)
            {
                if ((CollectionsMarshal.GetValueRefOrAddDefault(_claims, key, out _) += change) == 0)
                    _claims.Remove(key);
            }
        }
    }

    private sealed class Counted(QueuedKeys owner, QualifiedKey[] keys) : IDisposable
    {
        public void Dispose() => owner.Count(keys, -1);
    }
}
