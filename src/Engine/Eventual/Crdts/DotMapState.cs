using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>A write of a field that was not superseded.</summary>
/// <param name="Dot">The write.</param>
/// <param name="Timestamp">When it was written.</param>
/// <param name="Value">The field's value; empty for an element of a set.</param>
internal readonly record struct FieldWrite(Dot Dot, Timestamp Timestamp, ReadOnlyMemory<byte> Value)
{
    /// <summary>Whether this write wins over a concurrent one.</summary>
    public bool WinsOver(FieldWrite other) => (Timestamp, Dot).CompareTo((other.Timestamp, other.Dot)) > 0;
}

/// <summary>
/// The state of sets, maps and registers: names, each with its writes that were not superseded. The names of a set are
/// its elements, and have no values. A register has one, empty name. Immutable.
/// <para>
/// A write of a name supersedes the name's writes in this state, and a removal deletes them. Neither affects writes
/// that it has not seen, so an addition wins over a concurrent removal. Joining keeps a write if both states have it or
/// the other one has never seen it. It is commutative, associative and idempotent, and needs no tombstones. If a name
/// has several concurrent writes, readers see the one with the highest timestamp, and the next write supersedes all.
/// </para>
/// <para>Source: Bieniusa et al., "An Optimized Conflict-free Replicated Set" (2012).</para>
/// <code>
/// u8 format version, 1 · vector seen · varint names
/// each: varint length, name · varint writes, each: 16 bytes actor · varint counter · u64 timestamp
///       · varint length, value      ascending by name, by dot
/// </code>
/// </summary>
internal sealed class DotMapState : IEquatable<DotMapState>
{
    /// <summary>The state without names and without seen writes.</summary>
    public static readonly DotMapState Empty = new(
        VersionVector.Empty,
        new SortedList<ReadOnlyMemory<byte>, FieldWrite[]>(KeyComparer.Instance)
    );

    private const byte Format = 1;
    private const int LeastNameBytes = 2;
    private const int LeastWriteBytes = 26;

    private readonly VersionVector _seen;
    private readonly SortedList<ReadOnlyMemory<byte>, FieldWrite[]> _names;

    private DotMapState(VersionVector seen, SortedList<ReadOnlyMemory<byte>, FieldWrite[]> names)
    {
        _seen = seen;
        _names = names;
    }

    /// <summary>The names, ordered by their bytes.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Names => _names.Keys;

    /// <summary>The number of names.</summary>
    public int Count => _names.Count;

    /// <summary>Returns the current writes of a name, ordered by dot; empty if the name does not exist.</summary>
    public IReadOnlyList<FieldWrite> WritesOf(ReadOnlyMemory<byte> name) =>
        _names.TryGetValue(name, out var writes) ? writes : [];

    /// <summary>Whether this write of a name is current.</summary>
    public bool Has(ReadOnlyMemory<byte> name, Dot dot) => WritesOf(name).Any(write => write.Dot == dot);

    /// <summary>Returns the write that readers see; null if the name does not exist.</summary>
    public FieldWrite? WinnerOf(ReadOnlyMemory<byte> name) =>
        _names.TryGetValue(name, out var writes)
            ? writes.Aggregate((best, next) => next.WinsOver(best) ? next : best)
            : null;

    /// <summary>Writes names.</summary>
    /// <param name="write">The dot and the timestamp. The dot must be above all earlier ones of its actor.</param>
    /// <param name="fields">The names with their values. If a name is repeated, the last one counts.</param>
    public DotMapState Set(FieldWrite write, IEnumerable<CrdtField> fields)
    {
        var names = Copy(_names);
        foreach (var field in fields)
            names[field.Name] = [write with { Value = field.Value }];
        return new(_seen.With(write.Dot), names);
    }

    /// <summary>Removes names.</summary>
    /// <param name="dot">The write.</param>
    /// <param name="fields">The names. Those that do not exist are ignored.</param>
    /// <param name="seen">The writes that the caller has read; only these are removed. Null removes all.</param>
    public DotMapState Remove(Dot dot, IEnumerable<CrdtField> fields, VersionVector? seen)
    {
        var names = Copy(_names);
        foreach (var field in fields)
        {
            if (!names.TryGetValue(field.Name, out var writes))
                continue;
            var rest = seen is null ? [] : Array.FindAll(writes, write => !seen.Covers(write.Dot));
            if (rest.Length == 0)
                names.Remove(field.Name);
            else
                names[field.Name] = rest;
        }

        return new(_seen.With(dot), names);
    }

    /// <summary>Removes all names.</summary>
    /// <param name="dot">The write.</param>
    /// <param name="seen">The writes that the caller has read; only these are removed. Null removes all.</param>
    public DotMapState Clear(Dot dot, VersionVector? seen) =>
        Remove(dot, [.. _names.Keys.Select(name => new CrdtField(name, default))], seen);

    /// <summary>
    /// A deliberate error for tests: forgets the seen writes, so that removed ones return with the next join.
    /// </summary>
    internal DotMapState WithoutMemory(Dot dot) =>
        new(VersionVector.Of([.. _names.Values.SelectMany(writes => writes).Select(write => write.Dot), dot]), _names);

    /// <summary>Returns the union of both states.</summary>
    public DotMapState Join(DotMapState other)
    {
        var names = new SortedList<ReadOnlyMemory<byte>, FieldWrite[]>(KeyComparer.Instance);
        foreach (var name in _names.Keys.Concat(other._names.Keys))
        {
            if (names.ContainsKey(name))
                continue;
            var (ours, theirs) = (WritesOf(name), other.WritesOf(name));
            FieldWrite[] standing =
            [
                .. ours.Where(write => !other._seen.Covers(write.Dot) || theirs.Any(their => their.Dot == write.Dot)),
                .. theirs.Where(write => !_seen.Covers(write.Dot)),
            ];
            if (standing.Length == 0)
                continue;
            Array.Sort(standing, static (left, right) => left.Dot.CompareTo(right.Dot));
            names.Add(name, standing);
        }

        return new(_seen.Join(other._seen), names);
    }

    /// <summary>Encodes the state. Equal states have equal bytes.</summary>
    public byte[] Encode()
    {
        var writer = new PayloadWriter();
        writer.Byte(Format);
        VersionVectorCodec.Write(writer, _seen);
        writer.Varint((ulong)_names.Count);
        foreach (var (name, writes) in _names)
        {
            writer.Sized(name.Span);
            writer.Varint((ulong)writes.Length);
            foreach (var write in writes)
            {
                writer.Dot(write.Dot);
                writer.Timestamp(write.Timestamp);
                writer.Sized(write.Value.Span);
            }
        }

        return writer.ToArray();
    }

    /// <summary>Decodes a state, which shares the memory of the bytes.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a valid state.</exception>
    public static DotMapState Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes, "set, map or register");
        reader.Version(Format);
        var seen = VersionVectorCodec.Read(reader);
        var count = reader.Count(LeastNameBytes);
        var names = new SortedList<ReadOnlyMemory<byte>, FieldWrite[]>(count, KeyComparer.Instance);
        for (var index = 0; index < count; index++)
        {
            var name = reader.Sized();
            if (index > 0 && KeyComparer.Instance.Compare(names.Keys[^1], name) >= 0)
                throw reader.Bad("names are not ascending");
            names.Add(name, ReadWrites(reader, seen));
        }

        reader.End();
        return new(seen, names);
    }

    /// <inheritdoc/>
    public bool Equals(DotMapState? other) => other is not null && Encode().AsSpan().SequenceEqual(other.Encode());

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as DotMapState);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(_seen, _names.Count);

    private static FieldWrite[] ReadWrites(PayloadReader reader, VersionVector seen)
    {
        var writes = new FieldWrite[reader.Count(LeastWriteBytes)];
        for (var index = 0; index < writes.Length; index++)
        {
            writes[index] = new(reader.Dot(), reader.Timestamp(), reader.Sized());
            if (!seen.Covers(writes[index].Dot) || (index > 0 && writes[index - 1].Dot >= writes[index].Dot))
                throw reader.Bad("writes are out of order or missing in the version vector");
        }

        return writes.Length > 0 ? writes : throw reader.Bad("a name has no writes");
    }

    private static SortedList<ReadOnlyMemory<byte>, FieldWrite[]> Copy(
        SortedList<ReadOnlyMemory<byte>, FieldWrite[]> names
    ) => new(names, KeyComparer.Instance);
}
