namespace GrainDb.Silo.Exit;

/// <summary>Exit codes of the process.</summary>
internal static class ExitCode
{
    /// <summary>An operator stopped the server, or the offline tool found no problem.</summary>
    public const int Success = 0;

    /// <summary>The running server failed or did not drain in time, or the offline tool found a problem.</summary>
    public const int Failed = 1;

    /// <summary>
    /// The server did not start: wrong option, unusable directory, port, data directory or name in use, or no
    /// membership server.
    /// </summary>
    public const int Refused = 2;
}
