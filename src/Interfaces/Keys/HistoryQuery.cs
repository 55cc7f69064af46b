namespace GrainDb.Interfaces.Keys;

/// <summary>Selects a page of the retained versions of a key, newest first.</summary>
/// <param name="Before">
/// Only versions older than this, which is the last version of the previous page. Zero for the first page.
/// </param>
/// <param name="Limit">1 to <see cref="KeyLimits.MaxHistoryVersions"/>.</param>
public readonly record struct HistoryQuery(Timestamp Before, int Limit)
{
    /// <summary>The newest versions, as many as one page can have.</summary>
    public static readonly HistoryQuery First = new(Timestamp.Zero, KeyLimits.MaxHistoryVersions);
}
