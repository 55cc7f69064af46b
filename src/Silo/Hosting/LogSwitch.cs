namespace GrainDb.Silo.Hosting;

/// <summary>
/// Silences a host that was given up. It would log a failure for each of its calls, and none says more than the reason
/// does. Debug entries stay.
/// </summary>
internal sealed class LogSwitch
{
    private volatile bool _isOff;

    public void TurnOff() => _isOff = true;

    public bool Admits(LogLevel level) => !_isOff || level < LogLevel.Information;
}
