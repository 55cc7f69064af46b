using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Lets the API describe these routes. <c>Users.Tests</c> calls them on real nodes.</summary>
internal sealed class FakeUniqueRules : IUniqueRules
{
    public Task<IReadOnlyList<UniqueRegistration>> ListAsync(string keyspace, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<UniqueRuleStatus> GetAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<UniqueRuleStatus> RegisterAsync(
        string keyspace,
        UniqueRegistration rule,
        Timestamp notAfter,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<UniqueRuleStatus> CompleteAsync(
        string keyspace,
        string name,
        Timestamp ticket,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<UniqueRuleStatus> SuspendAsync(
        string keyspace,
        string name,
        Timestamp notAfter,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task DropAsync(string keyspace, string name, Timestamp notAfter, CancellationToken cancellationToken) =>
        throw new NotSupportedException();
}
