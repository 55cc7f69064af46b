using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Filters;

/// <summary>The <c>where</c> of a query. Immutable.</summary>
internal abstract class Condition
{
    public static readonly Condition Always = new Junction(isAnd: true, []);

    /// <summary>How often it may walk through a document.</summary>
    public abstract int Cost { get; }

    /// <summary>The comparisons by which an index can narrow the search, because every match meets them.</summary>
    public virtual IEnumerable<Comparison> Required => [];

    /// <summary>Whether a stored value is JSON, and meets the condition.</summary>
    public bool Matches(string contentType, ReadOnlySpan<byte> value) =>
        StoredJson.IsMediaType(contentType) && Holds(value) && StoredJson.IsDocument(value);

    /// <summary>The result means nothing unless the document is valid.</summary>
    public abstract bool Holds(ReadOnlySpan<byte> document);
}

/// <summary><c>and</c> or <c>or</c>.</summary>
internal sealed class Junction(bool isAnd, Condition[] parts) : Condition
{
    public override int Cost => parts.Sum(part => part.Cost);

    public override IEnumerable<Comparison> Required => isAnd ? parts.OfType<Comparison>() : [];

    public override bool Holds(ReadOnlySpan<byte> document)
    {
        foreach (var part in parts)
        {
            if (part.Holds(document) != isAnd)
                return !isAnd;
        }

        return isAnd;
    }
}

internal sealed class Negation(Condition inner) : Condition
{
    public override int Cost => inner.Cost;

    public override bool Holds(ReadOnlySpan<byte> document) => !inner.Holds(document);
}
