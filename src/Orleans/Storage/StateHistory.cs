using GrainDb.Client;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Storage;

internal sealed class StateHistory(StateFormat states) : IGrainStateHistory
{
    public IAsyncEnumerable<GrainStateVersion<T>> ListAsync<T>(
        GrainId grainId,
        string stateName,
        CancellationToken cancellationToken = default
    ) =>
        states
            .Table.HistoryAsync(states.KeyOf(grainId, stateName), cancellationToken)
            .Select(each => Decode<T>(each.Version, each.Value));

    public async Task<GrainStateVersion<T>?> ReadAsOfAsync<T>(
        GrainId grainId,
        string stateName,
        DateTimeOffset time,
        CancellationToken cancellationToken = default
    )
    {
        var row = await states.Table.GetAsync(
            states.KeyOf(grainId, stateName),
            RowVersion.LastAt(time),
            cancellationToken
        );
        return StateFormat.IsState(row?.Value) ? Decode<T>(row.Version, row.Value) : null;
    }

    private GrainStateVersion<T> Decode<T>(string version, Blob? value) =>
        new()
        {
            State = StateFormat.IsState(value) ? states.Decode<T>(value.Value) : default,
            IsCleared = !StateFormat.IsState(value),
            ETag = version,
            Time = RowVersion.ToTime(version),
        };
}
