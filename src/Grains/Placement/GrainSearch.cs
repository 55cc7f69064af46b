using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.GrainDirectory;

namespace GrainDb.Grains.Placement;

/// <summary>
/// Finds the activation of a transaction without the grain directory, whose part on a silent node answers
/// nothing until that node is declared dead. It asks the nodes, and puts what it finds into the directory's cache.
/// Orleans looks there first, so the next call goes straight to the activation.
/// </summary>
internal sealed class GrainSearch(
    LiveNodes live,
    HealthMonitor health,
    IGrainDirectoryCache cache,
    IClusterMembershipService membership,
    IGrainFactory grains,
    TimeProvider time
)
{
    /// <summary>
    /// How long a call that is on the right way waits before it checks again. A cut between two nodes can last, and
    /// many calls wait on purpose.
    /// </summary>
    private static readonly TimeSpan PauseBetweenChecks = TimeSpan.FromSeconds(1);

    /// <summary>Orleans makes a cache that nobody else can reach, unless there is one among the services.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton(provider =>
        {
            var options = provider.GetRequiredService<IOptions<GrainDirectoryOptions>>().Value;
            return GrainDirectoryCacheFactory.CreateGrainDirectoryCache(
                provider,
                new GrainDirectoryOptions { CacheSize = options.CacheSize, MaximumCacheTTL = options.MaximumCacheTTL }
            );
        });
        services.AddSingleton<GrainSearch>();
    }

    /// <summary>Whether a call to the grain is sent without asking the directory.</summary>
    public bool IsCached(GrainId grain) => cache.LookUp(grain, out _, out _);

    /// <summary>
    /// Sends a call that has no effect, and waits until it is answered or a suspected node may keep it from that.
    /// Returns true for the latter.
    /// </summary>
    public async Task<bool> IsHeldUpAsync(Task probe)
    {
        probe.Ignore();
        // A killed node refuses at once.
        return await health.MayHoldUpAsync(probe) || (!probe.IsCompletedSuccessfully && health.View.IsAnySuspected);
    }

    /// <summary>
    /// Waits until a call ends. While a suspected node may hold it up, checks that it went the right way; returns false
    /// if not.
    /// </summary>
    public async Task<bool> WatchAsync(Task call, Func<Task<bool>> isOnRightWay)
    {
        call.Ignore();
        while (await health.MayHoldUpAsync(call))
        {
            var checking = isOnRightWay();
            if (await Task.WhenAny(call, checking) != call && !await checking)
                return false;
            await call.WaitAsync(PauseBetweenChecks, time)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
        }

        return true;
    }

    /// <summary>Whether a node has the activation. If so, calls go there from now on.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="has">Asks the node of that name, and gives up when its answer is not worth the wait.</param>
    public async Task<bool> FindAsync(GrainId grain, Func<string, INodeGrain, Task<bool>> has)
    {
        if (await FirstAsync(has) is not { } node || live.FindInRegion(node) is not { } silo)
            return false;
        var version = membership.CurrentSnapshot.Version;
        cache.AddOrUpdate(
            new GrainAddress
            {
                GrainId = grain,
                SiloAddress = silo,
                MembershipVersion = version,
            },
            (int)version.Value
        );
        return true;
    }

    /// <summary>The first node of this Orleans cluster that says yes; null if all said no or did not answer.</summary>
    public async Task<string?> FirstAsync(Func<string, INodeGrain, Task<bool>> ask)
    {
        await foreach (
            var answer in Task.WhenEach(live.Names().Where(name => !live.IsRemote(name)).Select(AskAsync).ToList())
        )
        {
            if (await answer is { } node)
                return node;
        }

        return null;

        async Task<string?> AskAsync(string name)
        {
            try
            {
                return await ask(name, grains.GetGrain<INodeGrain>(name)) ? name : null;
            }
            catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
            {
                return null;
            }
        }
    }
}
