using GrainDb.Api.Admin;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Nodes;
using GrainDb.Membership;
using GrainDb.Membership.Starting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace GrainDb.Server.Hosting;

/// <summary>
/// Runs a member of the membership group around a user's silo. It starts first. It stops last, because a stopping silo
/// writes its row, and other silos may need this one's vote for theirs.
/// </summary>
internal sealed class HostedMember(MemberOptions options, NodeOptions node, IServiceProvider services)
    : IHostedLifecycleService,
        IAsyncDisposable,
        IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stopping = new();
    private GroupMember? _member;
    private Task _founding = Task.CompletedTask;
    private Task? _closing;

    public GroupMember Member => _member ?? throw new InvalidOperationException("the host has not started");

    /// <summary>Waits for a majority of the group. A silo could not be stopped while it does.</summary>
    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        using var givenUp = cancellationToken.Register(_stopping.Cancel);
        _member = await GroupMember.StartAsync(
            options,
            services.GetRequiredService<DirectoryOwnership>(),
            BootClock.OrSystem,
            services.GetRequiredService<ILoggerFactory>(),
            _stopping.Token
        );
        if (
            _member.Self.Region is not (null or MemberOptions.DefaultRegion)
            || node.Region != MemberOptions.DefaultRegion
        )
            throw new StartRefusedException($"node {node.Name} belongs to a region; regions need the program graindb");
        _member.Place(node);
        await _member.JoinAsync();
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _founding = FinishFoundingAsync(_stopping.Token);
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => _closing ?? _stopping.CancelAsync();

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => _closing ??= CloseAsync();

    public ValueTask DisposeAsync() => new(StoppedAsync(CancellationToken.None));

    public void Dispose() => StoppedAsync(CancellationToken.None).GetAwaiter().GetResult();

    /// <summary>
    /// Stores the key of <c>graindb init</c>. Once it is gone from the node's files, the node never creates a database
    /// again.
    /// </summary>
    private async Task FinishFoundingAsync(CancellationToken stopping)
    {
        while (true)
        {
            try
            {
                if (Member.Directory.FirstKey is not { } key)
                    return;
                await services.GetRequiredService<IClusterView>().WaitUntilReadyAsync(stopping);
                if (await services.GetRequiredService<IApiKeyStore>().TryAddFirstAsync(key, stopping))
                    await ApiKeysApi.RecordCreationAsync(services.GetRequiredService<IAuditLog>(), key.Name, key);
                Member.Directory.FirstKey = null;
            }
            catch (Exception exception) when (exception is NodeException or IOException)
            {
                await Task.Delay(RetryPause, stopping);
            }
        }
    }

    private async Task CloseAsync()
    {
        await _stopping.CancelAsync();
        await _founding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_member is not null)
            await _member.DisposeAsync();
        _stopping.Dispose();
    }
}
