#if DEBUG
namespace GrainDb.Engine;

/// <summary>
/// An error that a test switches on to prove that its checks detect it. <c>ReplicationFaults</c> and similar classes
/// list these errors. Only Debug builds have them: in a Release build, each is the constant false.
/// </summary>
internal sealed class DeliberateError
{
    private static readonly AsyncLocal<DeliberateError?> Current = new();

    /// <summary>Whether the error is switched on.</summary>
    public static implicit operator bool(DeliberateError error) => Current.Value == error;

    /// <summary>
    /// Switches on an error for the caller and all tasks that it starts from now on; null switches it off.
    /// </summary>
    public static void SwitchOn(DeliberateError? error) => Current.Value = error;
}
#endif
