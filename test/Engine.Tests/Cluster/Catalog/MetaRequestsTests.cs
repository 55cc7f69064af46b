using GrainDb.Engine.Catalog;
using GrainDb.Engine.Tests.Planning;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Catalog;

public sealed class MetaRequestsTests
{
    private readonly SilentCatalog _catalog = new();

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public async Task After_a_write_without_an_answer_the_next_decision_sees_whether_it_happened(
        bool takesEffect,
        int writes
    )
    {
        (_catalog.Unanswered, _catalog.TakesEffect) = (1, takesEffect);

        await SwitchBalancerOffAsync();

        Assert.Equal((true, writes), (_catalog.Current.Balancer?.IsOff, _catalog.Writes));
    }

    [Fact]
    public async Task A_failed_read_after_a_write_without_an_answer_leaves_the_outcome_unknown()
    {
        (_catalog.Unanswered, _catalog.TakesEffect, _catalog.IsCutOffByWrite) = (1, true, true);

        var thrown = await Assert.ThrowsAsync<GrainDbException>(SwitchBalancerOffAsync);

        Assert.Equal(Outcome.Unknown, thrown.Failure.Outcome);
    }

    [Fact]
    public async Task An_update_gives_up_when_no_write_is_answered()
    {
        _catalog.Unanswered = int.MaxValue;

        var thrown = await Assert.ThrowsAsync<GrainDbException>(SwitchBalancerOffAsync);

        Assert.Equal((Outcome.Unknown, MetaRequests.MaxUnanswered + 1), (thrown.Failure.Outcome, _catalog.Writes));
    }

    private Task<bool> SwitchBalancerOffAsync() =>
        new MetaRequests(_catalog, TimeProvider.System).UpdateAsync(
            view =>
                view.Balancer is { IsOff: true }
                    ? []
                    : [MetaChange.Put(MetaRows.BalancerKey, new BalancerRow("", IsOff: true))],
            TestContext.Current.CancellationToken
        );

    /// <summary>A catalog whose first writes get no answer.</summary>
    private sealed class SilentCatalog : ICatalog
    {
        private readonly RegionCatalog _rows = new(3, "eu");

        public int Unanswered { get; set; }

        public bool TakesEffect { get; set; }

        public bool IsCutOffByWrite { get; set; }

        public int Writes { get; private set; }

        public CatalogSnapshot Current => _rows.Snapshot;

        public TimeSpan Age => TimeSpan.Zero;

        public Failure? CutOffFailure =>
            IsCutOffByWrite && Writes > 0 ? Failure.NotApplied(ErrorCode.RegionUnreachable, "cut off") : null;

        public string? MissingVoters => null;

        public RangeDescriptor? Find(RangeId range) => throw new NotSupportedException();

        public Failure? FindLostKeys(string name) => throw new NotSupportedException();

        public Task<CatalogSnapshot> RefreshAsync(CancellationToken cancellationToken) =>
            CutOffFailure is { } failure ? throw new GrainDbException(failure) : Task.FromResult(Current);

        public Task<MetaChangeResult> TryChangeAsync(
            CatalogSnapshot based,
            CatalogRow catalog,
            IEnumerable<MetaChange> changes,
            IdempotencyStamp? idempotency,
            CancellationToken cancellationToken
        )
        {
            var isAnswered = ++Writes > Unanswered;
            if (isAnswered || TakesEffect)
                _rows.Write([.. changes]);
            return isAnswered
                ? Task.FromResult(new MetaChangeResult(IsDone: true, Repeated: null))
                : throw new GrainDbException(Failure.Unknown(ErrorCode.OutcomeUnknown, "no answer"));
        }

        public Task<ReadOnlyMemory<byte>?> FindRepeatedAsync(
            IdempotencyStamp idempotency,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();
    }
}
