using System.Collections.Concurrent;
using GrainDb.Client.Core.Backend;

namespace GrainDb.Client.Core.Steps;

/// <summary>
/// The actions that this program has mapped to routes, until the database has them. A route is mapped without waiting
/// for the database, and yet a definition that follows in the next line must find its action. Thread-safe.
/// </summary>
internal sealed class MappedActions(IBackend backend)
{
    private readonly ConcurrentDictionary<ActionRegistration, bool> _unregistered = [];

    public void Add(ActionRegistration action) => _unregistered[action] = true;

    public Task RegisterAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(
            _unregistered.Keys.Select(async action =>
            {
                await backend.Steps.RegisterAsync(action, cancellationToken);
                _unregistered.TryRemove(action, out _);
            })
        );
}
