namespace GrainDb.Client.Http;

/// <summary>A server-sent event.</summary>
/// <param name="Id">The cursor to continue from.</param>
/// <param name="Name">What happened.</param>
/// <param name="Data">Its content.</param>
internal sealed record ServerEvent(string Id, string Name, string Data);

/// <summary>
/// Puts server-sent events together from the lines of a stream (WHATWG HTML, 9.2). An event counts only with the empty
/// line that ends it: a connection can break in the middle of one, and its cursor must not be used then, or the change
/// would be lost.
/// </summary>
internal sealed class EventParser
{
    private string _id = "";
    private string _name = "";
    private string? _data;

    /// <returns>The event that this line ends; null if it ends none.</returns>
    public ServerEvent? Accept(string line)
    {
        if (line.Length == 0)
        {
            var ended = _data is null ? null : new ServerEvent(_id, _name, _data);
            (_name, _data) = ("", null);
            return ended;
        }

        var colon = line.IndexOf(':', StringComparison.Ordinal);
        if (colon < 0)
            return null;
        var value = line.AsSpan(colon + 1);
        if (value.StartsWith(" "))
            value = value[1..];
        switch (line.AsSpan(0, colon))
        {
            case "id":
                _id = value.ToString();
                break;
            case "event":
                _name = value.ToString();
                break;
            case "data":
                _data = _data is null ? value.ToString() : $"{_data}\n{value}";
                break;
        }

        return null;
    }
}
