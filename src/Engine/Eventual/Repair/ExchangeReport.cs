namespace GrainDb.Engine.Eventual;

/// <summary>The result of one comparison of two replicas.</summary>
/// <param name="IsComplete">
/// Each had, at its end, everything that the other had when it began, except what <see cref="Refused"/> counts.
/// </param>
/// <param name="Problem">Why it is not complete; empty when it is.</param>
/// <param name="Differing">Keys that differed.</param>
/// <param name="Fetched">States that were taken from the other one.</param>
/// <param name="Sent">States that were sent to the other one.</param>
/// <param name="TreeBytes">Bytes of hashes and keys that were compared.</param>
/// <param name="StateBytes">Bytes of states that were moved.</param>
internal sealed record ExchangeReport(
    bool IsComplete,
    string Problem,
    int Differing,
    int Fetched,
    int Sent,
    long TreeBytes,
    long StateBytes
)
{
    /// <summary>
    /// States of a replica that left which the other one refused as too old. They may be writes that nobody else has,
    /// or keys whose deletion is forgotten; nothing tells them apart. Of several comparisons it is the largest number.
    /// </summary>
    public int Refused { get; init; }

    /// <summary>Adds up two results.</summary>
    public ExchangeReport Plus(ExchangeReport other)
    {
        return new(
            IsComplete && other.IsComplete,
            Problem.Length > 0 ? Problem : other.Problem,
            Differing + other.Differing,
            Fetched + other.Fetched,
            Sent + other.Sent,
            TreeBytes + other.TreeBytes,
            StateBytes + other.StateBytes
        )
        {
            Refused = Math.Max(Refused, other.Refused),
        };
    }

    /// <summary>Nothing was compared.</summary>
    public static readonly ExchangeReport None = new(IsComplete: true, "", 0, 0, 0, 0, 0);
}
