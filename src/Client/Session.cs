using System.Buffers.Text;

namespace GrainDb.Client;

/// <summary>
/// What a user has seen and written. Reads in a session see at least that, from whichever replica is near:
/// <c>orders.In(session)</c>. It can be used by several threads. To continue it elsewhere, for example in the next
/// request of a web page, keep its <see cref="Token"/>.
/// </summary>
public sealed class Session
{
    private readonly Lock _lock = new();

    /// <summary>
    /// The highest timestamp that an answer named. Timestamps have 16 hex digits, so their text has their order.
    /// </summary>
    private string _seen = "";

    /// <summary>Begins a session.</summary>
    /// <param name="token">The <see cref="Token"/> of an earlier one to continue it; null to begin anew.</param>
    /// <exception cref="ArgumentException">No session has such a token.</exception>
    public Session(string? token = null)
    {
        // It may come back from a browser, and goes into a header.
        if (token is not null && (token.Length == 0 || !Base64Url.IsValid(token)))
            throw new ArgumentException("The token is not that of a session.", nameof(token));
        Token = token;
    }

    /// <summary>A string that stands for all that the session has seen; null before its first response.</summary>
    public string? Token { get; private set; }

    /// <summary>
    /// Takes the token of an answer, unless that of another answer has seen more. Answers to parallel requests each
    /// have a token that knows nothing of the others.
    /// </summary>
    internal void Advance(string token, string timestamp)
    {
        lock (_lock)
        {
            if (string.CompareOrdinal(timestamp, _seen) <= 0)
                return;
            _seen = timestamp;
            Token = token;
        }
    }
}
