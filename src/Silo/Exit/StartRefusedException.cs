namespace GrainDb.Silo.Exit;

/// <summary>
/// The process cannot start, because a setting is wrong or a directory or port is in use. It then ends with
/// <see cref="ExitCode.Refused"/>. The message is the only line that the operator sees, so it names the setting, its
/// value and its bound.
/// </summary>
public sealed class StartRefusedException : Exception
{
    public StartRefusedException(string message)
        : base(message) { }

    public StartRefusedException(string message, Exception cause)
        : base(message, cause) { }
}
