using GrainDb.Client;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace GrainDb.Providers.Storage;

/// <summary>One row for each state, written only if it still has the version that the grain knows.</summary>
internal sealed partial class GrainDbGrainStorage(
    StateFormat states,
    StateMigration migration,
    UniqueStates unique,
    IServiceProvider services
) : IGrainStorage, ICancellableStorage, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly IActivatorProvider _activators = services.GetRequiredService<IActivatorProvider>();
    private readonly ILogger _logger = services.GetRequiredService<ILogger<GrainDbGrainStorage>>();
    private readonly ReadBackCheck _readBack = new(states, services.GetRequiredService<ILogger<GrainDbGrainStorage>>());
    private readonly KeptMembers _kept = new(states);
    private readonly ParticipantCheck _participants = new(states);

    public GrainDbClient Database => states.Table.Database;

    public StateFormat Format => states;

    public StateMigration Migration => migration;

    /// <summary>The services of its silo.</summary>
    public IServiceProvider Services => services;

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(nameof(GrainDbGrainStorage), ServiceLifecycleStage.ApplicationServices, cancellationToken =>
        {
            unique.Start();
            return states.Table.StartAsync(cancellationToken);
        });

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ReadStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var row = await migration.ReadAsync<T>(grainId, stateName, cancellationToken);

            // A stream's subscriptions are read whenever a subscriber is activated, and decoding costs most of that.
            // Orleans writes each change of them at once, and ends the activation if that fails.
            if (grainState.RecordExists && row?.Version == grainState.ETag && Subscriptions.Are(grainState.State))
                return;

            var exists = StateFormat.IsState(row?.Value);
            grainState.State = exists ? states.Decode<T>(row!.Value) ?? NewState<T>() : NewState<T>();
            (grainState.ETag, grainState.RecordExists) = (row is null ? null : _kept.NoteRead<T>(row), exists);
        }
        catch (GrainDbStorageException exception) when (exception.IsTooLarge)
        {
            LogTooLarge(exception.Message);
            throw;
        }
    }

    public async Task WriteStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    )
    {
        var outbox = Outbox.Take();
        try
        {
            var (write, carried) = await PrepareAsync(stateName, grainId, grainState, cancellationToken);
            if (carried is not null)
                write = write with { Value = carried };
            var version = await (
                Subscriptions.Are(grainState.State)
                    ? WriteSubscriptionsAsync(stateName, grainId, grainState.State, write, cancellationToken)
                    : CommitAsync<T>(
                        stateName,
                        grainId,
                        outbox is null ? [write] : [write, await outbox(cancellationToken)],
                        cancellationToken
                    )
            );
            grainState.ETag = _kept.NoteWritten<T>(version, carried);
            grainState.RecordExists = true;
        }
        catch (Exception exception)
        {
            if (outbox is not null)
                grainState.ETag = Outbox.MustRead;
            if (exception is GrainDbStorageException { IsTooLarge: true })
                LogTooLarge(exception.Message);
            throw;
        }
    }

    public async Task ClearStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    )
    {
        var (key, expected) = (states.KeyOf(grainId, stateName), Expected(grainState));
        if (expected == RowVersion.Absent)
        {
            var row = await migration.ReadAsync<T>(grainId, stateName, cancellationToken);
            grainState.ETag = StateFormat.IsState(row?.Value)
                ? throw Conflict(stateName, grainId, expected)
                : row?.Version;
        }
        else if (migration.IsOn)
            grainState.ETag = await CommitAsync<T>(
                stateName,
                grainId,
                [states.Table.Put(key, StateFormat.Cleared, expected)],
                cancellationToken
            );
        else
        {
            await CommitAsync<T>(stateName, grainId, [states.Table.Delete(key, expected)], cancellationToken);
            grainState.ETag = null;
        }

        (grainState.State, grainState.RecordExists) = (NewState<T>(), false);
    }

    private static string Expected<T>(IGrainState<T> state) =>
        string.IsNullOrEmpty(state.ETag) ? RowVersion.Absent : state.ETag;

    private static InconsistentStateException Conflict(string stateName, GrainId grain, string? expected) =>
        new(
            StateFormat.Describe(stateName, grain)
                + (
                    expected == Outbox.MustRead
                        ? " must be read again, because a write with events has failed."
                        : " has changed since this activation read or wrote it."
                ),
            storedEtag: null,
            expected
        );

    private T NewState<T>() => _activators.GetActivator<T>().Create();

    /// <summary>
    /// It looks at the state only before its first await, because a reentrant grain can then change it.
    /// </summary>
    /// <returns>The write, and its value with the stored members that the class lacks if there are any.</returns>
    private async ValueTask<(RowWrite Write, Blob? Carried)> PrepareAsync<T>(
        string stateName,
        GrainId grain,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var value = states.Encode(grainState.State);
            _participants.Require(grainState.State, value);
            _readBack.Sample(stateName, grain, grainState.State, value);
            var write = states.Table.Put(states.KeyOf(grain, stateName), value, Expected(grainState));
            return (write, await _kept.CarryAsync<T>(write, cancellationToken));
        }
        catch (NotSupportedException cause)
        {
            var refusal = $"{StateFormat.Describe(stateName, grain)} is not stored. {cause.Message}";
            LogRefused(refusal);
            throw new OrleansException(refusal, cause);
        }
    }

    /// <summary>The limit of a value refuses only a further subscriber.</summary>
    private async Task<string> WriteSubscriptionsAsync<T>(
        string stateName,
        GrainId grain,
        T state,
        RowWrite write,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await CommitAsync<T>(stateName, grain, [write], cancellationToken);
        }
        catch (GrainDbStorageException exception) when (exception.IsTooLarge)
        {
            var stored = (await states.Table.GetAsync(write.Key, cancellationToken))?.Value;
            var accepted = StateFormat.IsState(stored) ? Subscriptions.Count(states.Decode<T>(stored.Value)!) : 0;
            if (Subscriptions.Count(state!) > accepted)
                throw exception.About($"The stream has {accepted} subscribers, and no space for another");
            var smaller = write with { Value = states.EncodeSmallest(state) };
            return await CommitAsync<T>(stateName, grain, [smaller], cancellationToken);
        }
    }

    /// <summary>
    /// After an unknown outcome the grain keeps its ETag. So if the write took effect, the next one conflicts.
    /// </summary>
    private async Task<string> CommitAsync<T>(
        string stateName,
        GrainId grain,
        RowWrite[] writes,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await unique.CommitAsync<T>(writes, cancellationToken)
                ?? throw Conflict(stateName, grain, writes[0].Expected);
        }
        catch (GrainDbStorageException exception)
        {
            throw exception.About(
                $"{StateFormat.Describe(stateName, grain)}, of {writes[0].Value?.Bytes.Length ?? 0} bytes"
                    + (writes is [_, { Value: { } events }] ? $", with events of {events.Bytes.Length} bytes" : "")
            );
        }
    }

    /// <summary>Orleans repeats the write of a <c>JournaledGrain</c> without end, and tells nobody why.</summary>
    [LoggerMessage(9701, LogLevel.Error, "A state is too large to be stored. {Reason}")]
    private partial void LogTooLarge(string reason);

    /// <inheritdoc cref="LogTooLarge"/>
    [LoggerMessage(9706, LogLevel.Error, "{Refusal}")]
    private partial void LogRefused(string refusal);
}
