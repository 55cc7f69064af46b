using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Requests;

/// <summary>
/// The share in a <see cref="TransitRoom"/> of a body without Content-Length. Most such bodies are short, so one takes
/// room only when it turns out to be long. It takes room once, because requests that wait for more would block each
/// other.
/// </summary>
internal sealed class OpenEndedBody(TransitRoom room)
{
    private const int UncountedBytes = 16 << 10;

    /// <summary>The bytes that must be given back when the request ends.</summary>
    public long Taken { get; private set; }

    /// <summary>Call this after each read, with the bytes of all reads so far.</summary>
    /// <exception cref="GrainDbException">There was no room in time.</exception>
    public async ValueTask ContinueAsync(int readBytes)
    {
        if (Taken > 0 || readBytes <= UncountedBytes)
            return;
        if (!await room.TakeAsync(KeyLimits.DefaultMaxValueBytes))
            throw new GrainDbException(room.Refusal());
        Taken = KeyLimits.DefaultMaxValueBytes;
    }
}
