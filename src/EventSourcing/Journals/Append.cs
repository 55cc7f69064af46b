using GrainDb.Client;

namespace GrainDb.Providers.Journals;

/// <summary>The events of one transaction.</summary>
internal sealed class Append
{
    /// <summary>The parameter of a media type that has an <see cref="Id"/>.</summary>
    public const string Parameter = "append";

    private const int FullEvents = 1000;
    private const int FullBytes = 4 << 20;

    private readonly List<Blob> _events = [];
    private long _bytes;

    public string Id { get; } = Guid.NewGuid().ToString("N");

    public IReadOnlyList<Blob> Events => _events;

    /// <summary>
    /// Packs groups of events into appends, well below the limits of a transaction. No group is divided: a larger one
    /// gets an append of its own, which the database may refuse.
    /// </summary>
    public static IEnumerable<Append> Pack(IEnumerable<Blob[]> groups)
    {
        var append = new Append();
        foreach (var group in groups)
        {
            var (count, bytes) = (append._events.Count, group.Sum(each => (long)each.Bytes.Length));
            if (count > 0 && (count + group.Length > FullEvents || append._bytes + bytes > FullBytes))
            {
                yield return append;
                append = new();
            }

            append._events.AddRange(group);
            append._bytes += bytes;
        }

        if (append._events.Count > 0)
            yield return append;
    }

    public override string ToString() =>
        _events.Count == 1
            ? $"An event of {_bytes} bytes"
            : $"{_events.Count} events of {_bytes} bytes, the largest of {_events.Max(each => each.Bytes.Length)}";
}
