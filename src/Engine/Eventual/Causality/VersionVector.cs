using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// A set of dots of one key. It stores only the largest counter of each actor, which stands for all of the actor's dots
/// up to it. This loses nothing: a replica that creates a dot knows all of its earlier ones, and replicas send only
/// whole states. Immutable.
/// </summary>
internal sealed class VersionVector : IEquatable<VersionVector>
{
    /// <summary>The empty set.</summary>
    public static readonly VersionVector Empty = new([]);

    // Ascending by actor, counters above zero.
    private readonly Dot[] _entries;

    private VersionVector(Dot[] entries) => _entries = entries;

    /// <summary>The number of actors.</summary>
    public int Count => _entries.Length;

    /// <summary>The largest dot of every actor, in ascending order.</summary>
    public IReadOnlyList<Dot> Entries => _entries;

    /// <summary>Creates a vector from dots.</summary>
    public static VersionVector Of(params IEnumerable<Dot> dots)
    {
        var vector = Empty;
        foreach (var dot in dots)
            vector = vector.With(dot);
        return vector;
    }

    /// <summary>The actor's largest counter; 0 if it has none.</summary>
    public ulong this[Guid actor]
    {
        get
        {
            var index = IndexOf(actor);
            return index >= 0 ? _entries[index].Counter : 0;
        }
    }

    /// <summary>Whether the set contains the dot.</summary>
    public bool Covers(Dot dot) => dot.Counter <= this[dot.Actor];

    /// <summary>Whether this set contains the other one.</summary>
    public bool Covers(VersionVector other)
    {
        foreach (var dot in other._entries)
        {
            if (!Covers(dot))
                return false;
        }

        return true;
    }

    /// <summary>Adds a dot, and with it all earlier dots of its actor.</summary>
    public VersionVector With(Dot dot)
    {
        if (dot.Counter == 0)
            throw new ArgumentException("counters begin at 1", nameof(dot));
        var index = IndexOf(dot.Actor);
        if (index >= 0)
        {
            if (_entries[index].Counter >= dot.Counter)
                return this;
            var raised = (Dot[])_entries.Clone();
            raised[index] = dot;
            return new(raised);
        }

        return new([.. _entries.AsSpan(..~index), dot, .. _entries.AsSpan(~index..)]);
    }

    /// <summary>Returns the union of both sets.</summary>
    public VersionVector Join(VersionVector other)
    {
        if (Covers(other))
            return this;
        if (other.Covers(this))
            return other;
        var joined = new List<Dot>(_entries.Length + other._entries.Length);
        var (left, right) = (0, 0);
        while (left < _entries.Length || right < other._entries.Length)
        {
            var order =
                left == _entries.Length ? 1
                : right == other._entries.Length ? -1
                : _entries[left].Actor.CompareTo(other._entries[right].Actor);
            if (order < 0)
                joined.Add(_entries[left++]);
            else if (order > 0)
                joined.Add(other._entries[right++]);
            else
                joined.Add(
                    _entries[left].Counter >= other._entries[right].Counter ? _entries[left] : other._entries[right]
                );
            if (order == 0)
                (left, right) = (left + 1, right + 1);
        }

        return new([.. joined]);
    }

    /// <inheritdoc/>
    public bool Equals(VersionVector? other) => other is not null && _entries.AsSpan().SequenceEqual(other._entries);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as VersionVector);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = new HashCode();
        foreach (var entry in _entries)
            hash.Add(entry);
        return hash.ToHashCode();
    }

    /// <summary>The entries.</summary>
    public override string ToString() => $"{{{string.Join(", ", _entries)}}}";

    private int IndexOf(Guid actor)
    {
        var (low, high) = (0, _entries.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            var order = _entries[middle].Actor.CompareTo(actor);
            if (order == 0)
                return middle;
            (low, high) = order < 0 ? (middle + 1, high) : (low, middle - 1);
        }

        return ~low;
    }
}
