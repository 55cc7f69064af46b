namespace GrainDb.Interfaces.Nodes;

internal enum LetterKind : byte
{
    /// <summary>A request for a range. One without a body only asks for its return.</summary>
    Request,

    Answer,

    /// <summary>The receiver has done nothing. The sender must make the request's own call.</summary>
    Returned,

    /// <summary>There is no answer. The request may have had its effect.</summary>
    Unanswered,
}

/// <summary>A request or its answer.</summary>
/// <param name="Kind">What it is.</param>
/// <param name="Ticket">Names the request among those of all processes of its node.</param>
/// <param name="Range">The id of a request's range.</param>
/// <param name="Body">What the request's own call would carry.</param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("graindb.letter")]
internal readonly record struct Letter(
    [property: Id(0)] LetterKind Kind,
    [property: Id(1)] long Ticket,
    [property: Id(2)] long Range,
    object? Body
)
{
    [Id(3)]
    private LetterBody Packed { get; init; } = new(Body);

    public object? Body => Packed.Value;
}

/// <summary>The letters that one node had for another.</summary>
[GenerateSerializer, Immutable, Alias("graindb.envelope")]
internal sealed record Envelope([property: Id(0)] string From, [property: Id(1)] Letter[] Letters);
