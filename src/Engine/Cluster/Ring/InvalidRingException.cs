namespace GrainDb.Engine.Ring;

/// <summary>
/// A ring or a change of it is invalid, for example because of an empty or repeated name, a weight that is not above
/// zero, or an unknown node. The message is one sentence for the user.
/// </summary>
public sealed class InvalidRingException : Exception
{
    /// <summary>Creates the exception with its message.</summary>
    public InvalidRingException(string message)
        : base(message) { }
}
