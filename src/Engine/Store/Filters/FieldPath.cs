using System.Text;
using GrainDb.Interfaces.Queries;
using GrainDb.Shared;

namespace GrainDb.Engine.Filters;

/// <summary>A place in a document, such as <c>$.lines[*].sku</c>, in one dialect.</summary>
internal sealed class FieldPath
{
    /// <summary>A smaller part is walked faster than it is remembered.</summary>
    private const int RememberedBytes = 256;

    private readonly PathStep[] _written;
    private readonly Step[] _steps;

    /// <summary>The number of steps before <c>[*]</c>; null without it.</summary>
    private readonly int? _star;

    private FieldPath(string text, PathStep[] written, Dialect dialect, byte[][][] unset, bool hasGuidKeys = false)
    {
        (Text, _written, Dialect, Unset, HasGuidKeys) = (text, written, dialect, unset, hasGuidKeys);
        var steps = new List<Step>(written.Length);
        foreach (var step in written)
        {
            if (step != PathStep.Star)
            {
                var ignoresCase = step.IsQuoted ? hasGuidKeys && IsGuid(step) : dialect.HasFlag(Dialect.IgnoresCase);
                steps.Add(new(step, ignoresCase));
                continue;
            }

            // [*] enters $values by itself. Programs of 0.4.0 name it, and share their indexes with newer ones.
            if (dialect != Dialect.Of040 && steps is [.., { Written.Name: "$values" }])
                steps.RemoveAt(steps.Count - 1);
            _star = _star is null ? steps.Count : throw new FormatException("can have only one [*]; use any");
        }

        _steps = [.. steps];
    }

    public string Text { get; }

    public Dialect Dialect { get; }

    /// <summary>For each step, the scalars that count as missing in a typed dialect. The list can end early.</summary>
    public byte[][][] Unset { get; }

    /// <summary>Whether its quoted GUIDs are keys of dictionaries, which a read takes in any case.</summary>
    public bool HasGuidKeys { get; }

    /// <summary>The same path with <see cref="HasGuidKeys"/>; null if it has no quoted GUID.</summary>
    public FieldPath? WithGuidKeys =>
        Array.Exists(_written, IsGuid) ? field ??= new(Text, _written, Dialect, Unset, hasGuidKeys: true) : null;

    public bool HasStar => _star is not null;

    /// <summary>The number of its steps, without <c>[*]</c>.</summary>
    public int Length => _steps.Length;

    /// <inheritdoc cref="PathSyntax.Read" path="/exception"/>
    public static FieldPath Parse(string text, Dialect dialect, bool isStored)
    {
        PathStep[] steps = [.. PathSyntax.Read(text, isStored).Take(QueryLimits.MaxPathSteps + 2)];
        return steps.Count(step => step != PathStep.Star) > QueryLimits.MaxPathSteps
            ? throw new FormatException($"has more than {QueryLimits.MaxPathSteps} steps, which is the limit")
            : new(text, steps, dialect, unset: []);
    }

    public FieldPath In(Dialect dialect) => new(Text, _written, dialect, Unset);

    public FieldPath With(byte[][][] unset) => new(Text, _written, Dialect, unset, HasGuidKeys);

    /// <summary>Whether a deserializer passes over this value of a step, and so keeps the initial one.</summary>
    public bool IsUnset(int step, ReadOnlySpan<byte> json)
    {
        if (step >= Unset.Length || !Dialect.HasFlag(Dialect.Typed))
            return false;
        foreach (var scalar in Unset[step])
        {
            if (SortKey.AreEqual(scalar, json))
                return true;
        }

        return false;
    }

    /// <summary>Whether both find the same in every document, <see cref="Unset"/> aside.</summary>
    public bool IsSameAs(FieldPath other)
    {
        var isSame = (Dialect, _star, Length) == (other.Dialect, other._star, other.Length);
        for (var i = 0; isSame && i < Length; i++)
            isSame = _steps[i].IsSameAs(other._steps[i]);
        return isSame;
    }

    /// <summary>The value; with <c>[*]</c>, the array before it.</summary>
    public Finding Find(Document document, ReadOnlySpan<byte> json) => Walk(document, json, 0, _star ?? Length);

    /// <summary>The value behind <c>[*]</c>.</summary>
    public Finding FindIn(Document document, ReadOnlySpan<byte> element) =>
        Walk(document, element, _star!.Value, Length);

    /// <summary>
    /// Finds what <see cref="Find"/> or <see cref="FindIn"/> finds in every dialect, or returns false if they might
    /// differ. Call it on the typed path that ignores case, with valid JSON that has no references.
    /// </summary>
    public bool TryFindCommon(ReadOnlySpan<byte> json, bool isBehindStar, out Finding found)
    {
        found = default;
        var end = isBehindStar ? Length : _star ?? Length;
        for (var at = isBehindStar ? _star!.Value : 0; at < end; at++)
        {
            var owner = json;
            var step = _steps[at];
            if (step.Name is null && owner is [(byte)'{', ..])
                return false; // it can be a serializer's wrapper of a list
            json = Take(step, owner);
            if (json.IsEmpty)
            {
                found = Missing(step, owner, at);
                return true;
            }

            if (
                (step is { IgnoresCase: true, Name: not null } && !step.IsSpelledBefore(json, owner))
                || IsUnset(at, json)
            )
                return false;
        }

        found = new(json, Length);
        return true;
    }

    /// <summary>A serializer that stores the type or the identity of a list puts an object around it.</summary>
    public ReadOnlySpan<byte> ListOf(ReadOnlySpan<byte> json) =>
        Dialect != Dialect.Of040 && JsonWalk.Member(json, "$values"u8) is [(byte)'[', ..] values ? values : json;

    /// <summary>Whether a member is the serializer's own, and so no key of a dictionary.</summary>
    public bool Hides(ReadOnlySpan<byte> quotedName) =>
        Dialect.HasFlag(Dialect.FollowsRefs)
        && (quotedName.SequenceEqual("\"$id\""u8) || quotedName.SequenceEqual("\"$type\""u8));

    private static bool IsGuid(PathStep step) =>
        step is { IsQuoted: true, Name.Length: Spellings.GuidLength }
        && Spellings.IsGuid(Encoding.UTF8.GetBytes(step.Name));

    private Finding Walk(Document document, ReadOnlySpan<byte> json, int first, int end)
    {
        var follows = document.HasRefs && Dialect.HasFlag(Dialect.FollowsRefs);
        for (var at = first; at < end; at++)
        {
            var owner = follows ? document.Resolve(json) : json;
            var step = _steps[at];
            if (!document.HasRefs || owner.Length < RememberedBytes)
                json = Take(step, owner);
            else if (document.TryRecall(step, owner, out var known))
                json = owner[known];
            else
                document.Remember(step, owner, json = Take(step, owner));
            if (json.IsEmpty)
                return Missing(step, owner, at);
            if (IsUnset(at, json))
                return new([], at);
        }

        return new(follows ? document.Resolve(json) : json, Length);
    }

    private Finding Missing(Step step, ReadOnlySpan<byte> owner, int at) =>
        new([], owner.StartsWith(step.Name is null ? (byte)'[' : (byte)'{') ? at : Length);

    private ReadOnlySpan<byte> Take(Step step, ReadOnlySpan<byte> owner) =>
        step.Name is null ? JsonWalk.Element(ListOf(owner), step.Written.Position)
        : step.IgnoresCase ? JsonWalk.CaselessMember(owner, step.Name)
        : JsonWalk.Member(owner, step.Name);

    private sealed class Step(PathStep written, bool ignoresCase)
    {
        public PathStep Written { get; } = written;

        public bool IgnoresCase { get; } = ignoresCase;

        public byte[]? Name { get; } =
            written.Name is null ? null
            : ignoresCase ? Letters.Fold(Encoding.UTF8.GetBytes(written.Name))
            : Encoding.UTF8.GetBytes(written.Name);

        private byte[] Quoted => field ??= Encoding.UTF8.GetBytes($"\"{Written.Name}\"");

        /// <summary>Whether the member with this value has the step's name letter for letter.</summary>
        public bool IsSpelledBefore(ReadOnlySpan<byte> value, ReadOnlySpan<byte> owner)
        {
            _ = owner.Overlaps(value, out var end);
            while (owner[end - 1] != '"')
                end--;
            return owner[..end].EndsWith(Quoted);
        }

        public bool IsSameAs(Step other) =>
            (Name is null, Written.Position, IgnoresCase)
                == (other.Name is null, other.Written.Position, other.IgnoresCase)
            && Name.AsSpan().SequenceEqual(other.Name);
    }
}

/// <summary>What a path has found.</summary>
internal readonly ref struct Finding(ReadOnlySpan<byte> json, int gap)
{
    /// <summary>Empty if the value is missing.</summary>
    public ReadOnlySpan<byte> Json { get; } = json;

    /// <summary>Then the step that its owner lacks; the path's length if an owner is null or of another type.</summary>
    public int Gap { get; } = gap;
}
