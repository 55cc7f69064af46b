namespace GrainDb.Membership.Starting;

/// <summary>
/// The process cannot start, because a setting is wrong or a directory or port is in use. The program then
/// ends with its exit code for a refusal. The message is the only line that the operator sees, so it names the setting,
/// its value and its bound.
/// </summary>
internal sealed class StartRefusedException : Exception
{
    public StartRefusedException(string message)
        : base(message) { }

    public StartRefusedException(string message, Exception cause)
        : base(message, cause) { }
}
