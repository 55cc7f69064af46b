namespace GrainDb.Silo.Hosting;

/// <summary>
/// Keeps a host from handling signals. Several hosts share the process, and <see cref="ShutdownSignal"/> handles its
/// signals.
/// </summary>
internal sealed class SilentLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
