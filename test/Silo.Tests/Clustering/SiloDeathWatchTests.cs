using System.Collections.Immutable;
using GrainDb.Silo.Clustering;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Silo.Tests.Clustering;

/// <summary>
/// A process that is gone is noticed by the next look, long before a probe fails or the table is read again.
/// </summary>
public sealed class SiloDeathWatchTests : IDisposable
{
    private readonly TableFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task One_that_ends_has_the_table_read_at_the_next_look()
    {
        var (own, other) = (_fixture.NewAddress(1), _fixture.NewAddress(2));
        var liveness = new SiloLiveness(_fixture.Directory);
        var alive = liveness.Hold(other);
        var (time, lifecycle, membership) = (new FakeTimeProvider(), new Lifecycle(), new Membership(own, other));
        using var watch = new SiloDeathWatch(
            liveness,
            new Self(own),
            membership,
            time,
            NullLogger<SiloDeathWatch>.Instance
        );
        watch.Participate(lifecycle);
        await lifecycle.Observer!.OnStart(TestContext.Current.CancellationToken);
        for (var look = 0; look < 10; look++)
            await LookAsync();
        Assert.False(membership.Refreshed.Task.IsCompleted);

        alive.Dispose(); // as the end of its process would
        while (!membership.Refreshed.Task.IsCompleted)
            await LookAsync();

        await lifecycle.Observer.OnStop(TestContext.Current.CancellationToken);

        async Task LookAsync()
        {
            var looks = membership.Looks;
            while (membership.Looks == looks && !membership.Refreshed.Task.IsCompleted)
            {
                time.Advance(SiloDeathWatch.Interval);
                await Task.Yield();
            }
        }
    }

    private sealed record Self(SiloAddress SiloAddress) : ILocalSiloDetails
    {
        public string Name => "node1";

        public string ClusterId => TableFixture.ClusterId;

        public string DnsHostName => "host";

        public SiloAddress GatewayAddress => SiloAddress;
    }

    private sealed class Lifecycle : ISiloLifecycle
    {
        public ILifecycleObserver? Observer { get; private set; }

        public int HighestCompletedStage => 0;

        public int LowestStoppedStage => 0;

        public IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer)
        {
            Observer = observer;
            return new MemoryStream();
        }
    }

    private sealed class Membership(params SiloAddress[] silos) : IClusterMembershipService
    {
        private int _looks;

        public TaskCompletionSource Refreshed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Looks => Volatile.Read(ref _looks);

        public ClusterMembershipSnapshot CurrentSnapshot
        {
            get
            {
                Interlocked.Increment(ref _looks);
                return new(
                    silos.ToImmutableDictionary(
                        silo => silo,
                        silo => new ClusterMember(silo, SiloStatus.Active, $"node{silo.Generation}")
                    ),
                    new MembershipVersion(1)
                );
            }
        }

        public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => throw new NotSupportedException();

        public ValueTask Refresh(
            MembershipVersion minimumVersion = default,
            CancellationToken cancellationToken = default
        )
        {
            Refreshed.TrySetResult();
            return default;
        }

        public Task<bool> TryKill(SiloAddress siloAddress) => throw new NotSupportedException();
    }
}
