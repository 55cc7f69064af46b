using System.Collections.Concurrent;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// The sagas whose own grains are active on this node, for nodes that cannot ask the grain directory.
/// </summary>
internal sealed class RunningSagas
{
    private readonly ConcurrentDictionary<string, bool> _ids = new(StringComparer.Ordinal);

    public bool Contains(string id) => _ids.ContainsKey(id);

    public void Add(string id) => _ids[id] = true;

    public void Remove(string id) => _ids.TryRemove(id, out _);
}
