using System.Runtime.InteropServices;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Cancels a token at SIGTERM or SIGINT. A second signal has its default effect and ends the process at once.
/// </summary>
internal sealed class ShutdownSignal : IDisposable
{
    private readonly CancellationTokenSource _requested = new();
    private readonly List<PosixSignalRegistration> _registrations = [];

    public ShutdownSignal()
    {
        _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal));
        _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal));
    }

    public CancellationToken Token => _requested.Token;

    /// <summary>Whether a signal caused the shutdown. False if the process stops by itself.</summary>
    public bool ByOperator { get; private set; }

    /// <summary>Stops the process without a signal, for example after a failure.</summary>
    public void Request() => _requested.Cancel();

    public void Dispose()
    {
        _registrations.ForEach(registration => registration.Dispose());
        _requested.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = !_requested.IsCancellationRequested;
        ByOperator = true;
        _requested.Cancel();
    }
}
