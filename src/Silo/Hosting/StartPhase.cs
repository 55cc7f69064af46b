namespace GrainDb.Silo.Hosting;

/// <summary>
/// Silences log categories that would report a failed start again. The process itself reports the reason in its last
/// line, while Orleans and the host would log it with stack traces.
/// </summary>
internal sealed class StartPhase
{
    private static readonly string[] Categories =
    [
        "Orleans.Runtime.SiloLifecycleSubject",
        "Orleans.Runtime.Silo",
        "Orleans.Runtime.MembershipService.MembershipTableManager",
        "Microsoft.Extensions.Hosting.Internal.Host",
    ];

    private volatile bool _over;

    public void End() => _over = true;

    public void Filter(ILoggingBuilder logging)
    {
        foreach (var category in Categories)
            logging.AddFilter(category, level => _over && level >= LogLevel.Warning);
    }
}
