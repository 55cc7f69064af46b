using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The state of one eventual key: a dotted version vector set. Its context names every write that it has seen. Its
/// siblings are those writes that no other write has superseded. Immutable.
/// <para>
/// Invariants: the context covers the dot of every sibling, and siblings are ordered by dot. <see cref="Merge"/> is
/// commutative, associative and idempotent. So replicas that have seen the same writes have equal states, in whatever
/// order and however often they merged them. A write that the context covers and that is not a sibling is superseded
/// for good.
/// </para>
/// <para>
/// Source: Almeida, Baquero, Gonçalves, Preguiça, Fonte, "Scalable and Accurate Causality Tracking for Eventually
/// Consistent Stores" (2014). Their sets have a list for each actor, whose positions are the counters. Here every
/// sibling has its own counter. So counters may have gaps, because they are LSNs, and each sibling can be dropped
/// separately.
/// </para>
/// </summary>
internal sealed class DottedSet : IEquatable<DottedSet>
{
    /// <summary>The state of a key that was never written.</summary>
    public static readonly DottedSet Empty = new(VersionVector.Empty, []);

    private readonly Sibling[] _siblings;

    private DottedSet(VersionVector context, Sibling[] siblings)
    {
        Context = context;
        _siblings = siblings;
    }

    /// <summary>All writes that this state has seen.</summary>
    public VersionVector Context { get; }

    /// <summary>The values that were not superseded, ordered by dot.</summary>
    public IReadOnlyList<Sibling> Siblings => _siblings;

    /// <summary>Whether the key was never written.</summary>
    public bool IsEmpty => Context.Count == 0;

    /// <summary>The largest timestamp of a sibling; zero if there is none.</summary>
    public Timestamp NewestTimestamp
    {
        get
        {
            var newest = Timestamp.Zero;
            foreach (var sibling in _siblings)
                newest = Timestamp.Later(newest, sibling.Timestamp);
            return newest;
        }
    }

    /// <summary>The number of bytes of all values.</summary>
    public long StoredBytes
    {
        get
        {
            var bytes = 0L;
            foreach (var sibling in _siblings)
                bytes += sibling.Stored.Length;
            return bytes;
        }
    }

    /// <summary>Whether a reader finds the key at this time.</summary>
    public bool IsVisibleAt(Timestamp now)
    {
        foreach (var sibling in _siblings)
        {
            if (sibling.IsVisibleAt(now))
                return true;
        }

        return false;
    }

    /// <summary>Creates a state from its parts.</summary>
    /// <exception cref="InvalidDataException">
    /// The siblings are not in order, or the context does not cover one of them.
    /// </exception>
    public static DottedSet Of(VersionVector context, params Sibling[] siblings)
    {
        for (var index = 0; index < siblings.Length; index++)
        {
            if (!context.Covers(siblings[index].Dot) || (index > 0 && siblings[index - 1].Dot >= siblings[index].Dot))
                throw new InvalidDataException(
                    $"sibling {siblings[index].Dot} is out of order or missing in context {context}"
                );
        }

        return new(context, siblings);
    }

    /// <summary>Whether merging the other state would change nothing.</summary>
    public bool Covers(DottedSet other)
    {
        if (!Context.Covers(other.Context))
            return false;
        foreach (var sibling in _siblings)
        {
            if (!other.Has(sibling.Dot) && other.Context.Covers(sibling.Dot))
                return false;
        }

        return true;
    }

    /// <summary>
    /// Merges two states. A sibling stays if both states have it, or if the other one has never seen it.
    /// </summary>
    public DottedSet Merge(DottedSet other)
    {
        if (IsEmpty)
            return other;
        var merged = new List<Sibling>(_siblings.Length + other._siblings.Length);
        var (left, right) = (0, 0);
        while (left < _siblings.Length || right < other._siblings.Length)
        {
            var order =
                left == _siblings.Length ? 1
                : right == other._siblings.Length ? -1
                : _siblings[left].Dot.CompareTo(other._siblings[right].Dot);
            if (order == 0)
            {
                merged.Add(_siblings[left++]);
                right++;
            }
            else if (order < 0)
            {
                Keep(_siblings[left++], other.Context);
            }
            else
            {
                Keep(other._siblings[right++], Context);
            }
        }

        return new(Context.Join(other.Context), [.. merged]);

        void Keep(Sibling sibling, VersionVector seen)
        {
            if (!seen.Covers(sibling.Dot))
                merged.Add(sibling);
        }
    }

    /// <summary>
    /// Adds a write. It supersedes everything that its context has seen. All other values stay beside it.
    /// </summary>
    /// <param name="seen">The writes that the writer had read.</param>
    /// <param name="sibling">The new value. Its dot must be above all earlier ones of its actor.</param>
    /// <exception cref="InvalidOperationException">The dot was already used.</exception>
    public DottedSet Write(VersionVector seen, Sibling sibling)
    {
        var known = Context.Join(seen);
        if (known.Covers(sibling.Dot))
            throw new InvalidOperationException($"dot {sibling.Dot} was already used: {known}");
        if (_siblings.Length == 0)
            return new(known.With(sibling.Dot), [sibling]);
        Sibling[] standing = [.. _siblings.Where(present => !seen.Covers(present.Dot)), sibling];
        Array.Sort(standing, static (left, right) => left.Dot.CompareTo(right.Dot));
        return new(known.With(sibling.Dot), standing);
    }

    /// <summary>Removes siblings without changing the context, so the removed ones count as superseded.</summary>
    public DottedSet Keep(Predicate<Sibling> stays) => new(Context, Array.FindAll(_siblings, stays));

    /// <inheritdoc/>
    public bool Equals(DottedSet? other) =>
        other is not null && Context.Equals(other.Context) && _siblings.AsSpan().SequenceEqual(other._siblings);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as DottedSet);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Context, _siblings.Length);

    /// <summary>The context and the siblings.</summary>
    public override string ToString() => $"{Context} [{string.Join<Sibling>(", ", _siblings)}]";

    private bool Has(Dot dot) => Array.Exists(_siblings, sibling => sibling.Dot == dot);
}
