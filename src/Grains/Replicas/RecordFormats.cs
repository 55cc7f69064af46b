namespace GrainDb.Grains.Replicas;

/// <summary>
/// Tells leaders which records all nodes can read. The catalog knows that, and is itself read from a leader. So the
/// functions are called only when a request arrives.
/// </summary>
/// <param name="LogsStampTerms">See <see cref="Engine.Ranges.RangeLeaderOptions.LogsStampTerms"/>.</param>
/// <param name="SharesAppends">Whether all nodes take the appends of several ranges in one call.</param>
internal sealed record RecordFormats(Func<bool> LogsStampTerms, Func<bool> SharesAppends);
