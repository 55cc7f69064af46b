using System.Runtime.ExceptionServices;
using GrainDb.Client;
using GrainDb.Client.Core;

namespace GrainDb.Providers.Surrogates;

/// <summary>
/// Lets the client's exceptions reach the caller of a grain with all their members. Orleans sends only exceptions that
/// it has a serializer for, and the client cannot declare one, because it does not depend on Orleans.
/// </summary>
[RegisterConverter]
internal sealed class ExceptionSurrogates
    : IConverter<GrainDbException, FailureSurrogate>,
        IConverter<DuplicateValueException, DuplicateSurrogate>,
        IConverter<ValueFormatException, ValueFormatSurrogate>
{
    public FailureSurrogate ConvertToSurrogate(in GrainDbException value) =>
        new(
            ExceptionTrail.Of(value),
            value.Code,
            value.Outcome,
            value.Detail,
            [.. value.Keys.Select(key => (key.Keyspace, key.Key.Bytes.ToArray()))],
            value.Stored,
            value.Failure.IsTemporary
        );

    /// <summary>
    /// The failure does not arrive as final: that holds for the attempts of the grain's call, and not for a transaction
    /// of its caller. It stays temporary, so that a saga's step which has called the grain is tried again.
    /// </summary>
    public GrainDbException ConvertFromSurrogate(in FailureSurrogate surrogate)
    {
        var failure = new Failure(surrogate.Code, surrogate.Outcome, surrogate.Detail)
        {
            Keys = [.. surrogate.Keys.Select(key => new QualifiedKey(key.Keyspace, new(key.Key)))],
            IsTemporary = surrogate.IsTemporary,
        };
        return surrogate.Trail.AddTo(
            new GrainDbException(failure, surrogate.Trail.Inner) { Stored = surrogate.Stored }
        );
    }

    public DuplicateSurrogate ConvertToSurrogate(in DuplicateValueException value) =>
        new(
            ExceptionTrail.Of(value),
            value.Message,
            value.Name,
            value.Owner.Bytes.ToArray(),
            value.Key.Bytes.ToArray()
        );

    public DuplicateValueException ConvertFromSurrogate(in DuplicateSurrogate surrogate) =>
        surrogate.Trail.AddTo(
            new DuplicateValueException(surrogate.Name, new(surrogate.Owner), surrogate.Message)
            {
                Key = new(surrogate.Key),
            }
        );

    public ValueFormatSurrogate ConvertToSurrogate(in ValueFormatException value) =>
        new(ExceptionTrail.Of(value), value.Message, value.Key.Bytes.ToArray(), value.Cursor);

    public ValueFormatException ConvertFromSurrogate(in ValueFormatSurrogate surrogate) =>
        surrogate.Trail.AddTo(
            new ValueFormatException(new(surrogate.Key), surrogate.Cursor, surrogate.Message, surrogate.Trail.Inner)
        );
}

[GenerateSerializer, Immutable, Alias("graindb.client-failure")]
internal readonly record struct FailureSurrogate(
    [property: Id(0)] ExceptionTrail Trail,
    [property: Id(1)] string Code,
    [property: Id(2)] Outcome Outcome,
    [property: Id(3)] string Detail,
    [property: Id(4)] (string Keyspace, byte[] Key)[] Keys,
    [property: Id(5)] long Stored,
    [property: Id(6)] bool IsTemporary
);

[GenerateSerializer, Immutable, Alias("graindb.client-duplicate")]
internal readonly record struct DuplicateSurrogate(
    [property: Id(0)] ExceptionTrail Trail,
    [property: Id(1)] string Message,
    [property: Id(2)] string Name,
    [property: Id(3)] byte[] Owner,
    [property: Id(4)] byte[] Key
);

[GenerateSerializer, Immutable, Alias("graindb.client-value-format")]
internal readonly record struct ValueFormatSurrogate(
    [property: Id(0)] ExceptionTrail Trail,
    [property: Id(1)] string Message,
    [property: Id(2)] byte[] Key,
    [property: Id(3)] string? Cursor
);

/// <summary>What Orleans sends of every exception, beside its message.</summary>
[GenerateSerializer, Immutable, Alias("graindb.exception-trail")]
internal sealed record ExceptionTrail(
    [property: Id(0)] string? StackTrace,
    [property: Id(1)] Exception? Inner,
    [property: Id(2)] Dictionary<object, object?> Data
)
{
    public static ExceptionTrail Of(Exception exception) =>
        new(
            exception.StackTrace,
            exception.InnerException,
            exception.Data.Keys.Cast<object>().ToDictionary(key => key, key => exception.Data[key])
        );

    public T AddTo<T>(T exception)
        where T : Exception
    {
        foreach (var (key, value) in Data)
            exception.Data[key] = value;
        if (StackTrace is not null)
            ExceptionDispatchInfo.SetRemoteStackTrace(exception, StackTrace);
        return exception;
    }
}
