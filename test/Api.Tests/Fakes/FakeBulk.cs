using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Lets the API describe these routes. <c>Users.Tests</c> calls them on real nodes.</summary>
internal sealed class FakeBulk : IEventualListing, IEventualLoads
{
    public Task<ListedPage> ListAsync(
        ListQuery query,
        EventualLevel level,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<int[]> LoadAsync(
        PackedWrites rows,
        EventualLevel level,
        Timestamp notAfter,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();
}
