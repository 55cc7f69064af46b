namespace GrainDb.Interfaces.Errors;

/// <summary>
/// Carries a <see cref="Errors.Failure"/> from administrative calls (keyspaces, topology). Data operations return
/// failures as results.
/// </summary>
[GenerateSerializer, Alias("graindb.exception")]
public sealed class GrainDbException : Exception
{
    /// <summary>Wraps a failure.</summary>
    public GrainDbException(Failure failure)
        : base(failure.Detail) => Failure = failure;

    /// <summary>What failed.</summary>
    [Id(0)]
    public Failure Failure { get; }

    /// <summary>
    /// After <c>PutManyAsync</c>: how many rows from the first are certainly stored. The outcome is about the batch
    /// after them. Zero after other methods.
    /// </summary>
    [Id(1)]
    public long Stored { get; internal set; }
}
