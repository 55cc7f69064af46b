using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Filters;

/// <summary>The <c>where</c> of a query. Immutable.</summary>
/// <param name="fields">All that it reads. It may walk through a document once for each.</param>
internal abstract class Condition(Field[] fields)
{
    public static readonly Condition Always = new Junction(isAnd: true, []);

    private readonly bool _followsRefs = Array.Exists(fields, each => each.FollowsRefs);

    public Field[] Fields { get; } = fields;

    /// <summary>The comparisons at the top, which every match meets.</summary>
    public virtual IEnumerable<Comparison> Required => [];

    /// <summary>The fields by which an index can narrow it.</summary>
    public virtual IEnumerable<Field> Compared => [];

    /// <summary>
    /// Its result if that is the same for every value, as an empty list of choices makes it; null if that is not known.
    /// </summary>
    public abstract bool? Constant { get; }

    /// <summary>Whether a stored value is JSON, and meets the condition.</summary>
    public bool Matches(string contentType, ReadOnlySpan<byte> value) =>
        StoredJson.IsMediaType(contentType) && Holds(value) && StoredJson.IsDocument(value);

    /// <summary>The result means nothing unless the value is valid JSON.</summary>
    public bool Holds(ReadOnlySpan<byte> value)
    {
        var document = new Document(value, _followsRefs);
        return Holds(document, document.Root);
    }

    /// <summary>The same for the part of a document that <c>$</c> stands for.</summary>
    public abstract bool Holds(Document document, ReadOnlySpan<byte> json);
}

/// <summary><c>and</c> or <c>or</c>.</summary>
internal sealed class Junction(bool isAnd, Condition[] parts) : Condition([.. parts.SelectMany(part => part.Fields)])
{
    public bool IsAnd { get; } = isAnd;

    public Condition[] Parts { get; } = parts;

    public override IEnumerable<Comparison> Required => IsAnd ? Parts.OfType<Comparison>() : [];

    public override IEnumerable<Field> Compared => Parts.SelectMany(part => part.Compared);

    public override bool? Constant { get; } =
        Array.Exists(parts, part => part.Constant == !isAnd) ? !isAnd
        : Array.TrueForAll(parts, part => part.Constant == isAnd) ? isAnd
        : null;

    public override bool Holds(Document document, ReadOnlySpan<byte> json)
    {
        foreach (var part in Parts)
        {
            if (part.Holds(document, json) != IsAnd)
                return !IsAnd;
        }

        return IsAnd;
    }
}

internal sealed class Negation(Condition inner) : Condition(inner.Fields)
{
    public override bool? Constant => !inner.Constant;

    public override bool Holds(Document document, ReadOnlySpan<byte> json) => !inner.Holds(document, json);
}

/// <summary><c>any</c>: a condition that holds for one element of an array, or for one member of an object.</summary>
internal sealed class AnyElement(Field list, Condition inner) : Condition([list, .. inner.Fields])
{
    public override bool? Constant => inner.Constant == false ? false : null;

    public override bool Holds(Document document, ReadOnlySpan<byte> json)
    {
        var found = list.Path.Find(document, json).Json;
        if (document.TryRecall(this, found, out var known))
            return !found[known].IsEmpty;
        var holds =
            list.Reading == Reading.Pairs
                ? HoldsForMember(document, found)
                : HoldsForElement(document, list.Path.ListOf(found));
        document.Remember(this, found, holds ? found : []);
        return holds;
    }

    private bool HoldsForElement(Document document, ReadOnlySpan<byte> array)
    {
        var holds = false;
        for (var at = 0; !holds && JsonWalk.TryNextElement(array, ref at, out var element); )
            holds = inner.Holds(document, element);
        return holds;
    }

    private bool HoldsForMember(Document document, ReadOnlySpan<byte> json)
    {
        var holds = false;
        for (var at = 0; !holds && JsonWalk.TryNextMember(json, ref at, out var name, out var value); )
            holds =
                !list.Path.Hides(name) && inner.Holds(document, [(byte)'[', .. name, (byte)',', .. value, (byte)']']);
        return holds;
    }
}
