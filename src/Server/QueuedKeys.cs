using System.Runtime.InteropServices;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Server;

/// <summary>
/// The keys for which delegates of this silo queue to write them. An update in a silo is quicker than the hand-over of
/// a claim, so it would beat one holder after the other. It therefore joins such a queue before its first put.
/// Thread-safe.
/// </summary>
internal sealed class QueuedKeys
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Keyspace, string Key), int> _claims = [];

    public bool Contains(string keyspace, string key)
    {
        lock (_gate)
            return _claims.ContainsKey((keyspace, key));
    }

    /// <summary>Counts the claim of an attempt while that runs.</summary>
    public async Task<T> CountAsync<T>(ClaimRequest<(string Keyspace, string Key)>? claim, Func<Task<T>> attempt)
    {
        Add(claim, 1);
        try
        {
            return await attempt();
        }
        finally
        {
            Add(claim, -1);
        }
    }

    private void Add(ClaimRequest<(string Keyspace, string Key)>? claim, int count)
    {
        foreach (var (key, _) in Array.FindAll(claim?.Keys ?? [], key => !key.IsShared))
        {
            lock (_gate)
            {
                if ((CollectionsMarshal.GetValueRefOrAddDefault(_claims, key, out _) += count) == 0)
                    _claims.Remove(key);
            }
        }
    }
}
