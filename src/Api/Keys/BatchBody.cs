using System.ComponentModel;
using System.ComponentModel.DataAnnotations;

namespace GrainDb.Api.Keys;

/// <summary>The body of <c>POST /v1/batch</c>.</summary>
internal sealed record BatchBody
{
    [Description(
        "At most 1000 operations, each with exactly one of put, get and delete. "
            + "Operations on the same key run in order, others in parallel. The batch is not atomic."
    )]
    [Required]
    public List<BatchOperation?>? Ops { get; init; }
}

/// <summary>One operation: exactly one member.</summary>
internal sealed record BatchOperation
{
    public BatchPut? Put { get; init; }

    public BatchGet? Get { get; init; }

    public BatchDelete? Delete { get; init; }
}

/// <summary>Stores a value.</summary>
internal sealed record BatchPut : PutOperand
{
    [Description("A version, or * if the key must exist.")]
    public string? IfMatch { get; init; }

    [Description("* if the key must not exist.")]
    public string? IfNoneMatch { get; init; }

    [Description("In eventual keyspaces: the context from an earlier response.")]
    public string? Context { get; init; }
}

/// <summary>Reads a value.</summary>
internal sealed record BatchGet : KeyOperand
{
    [Description("A timestamp or an RFC 3339 time.")]
    public string? AsOf { get; init; }
}

/// <summary>Deletes a key.</summary>
internal sealed record BatchDelete : KeyOperand
{
    [Description("A version, or * if the key must exist.")]
    public string? IfMatch { get; init; }

    [Description("In eventual keyspaces: the context from an earlier response.")]
    public string? Context { get; init; }
}
