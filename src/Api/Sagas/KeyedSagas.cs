using GrainDb.Api.Idempotency;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Api.Sagas;

/// <summary>
/// Derives the id of a saga from its <c>Idempotency-Key</c> if the client sends no id, so that a repetition finds the
/// same saga.
/// </summary>
internal static class KeyedSagas
{
    /// <summary>
    /// Returns the region for the id of a start. Only a drawn id depends on the node that was asked, because a
    /// repetition may reach another region.
    /// </summary>
    /// <param name="region">The region that the client named; null for none.</param>
    /// <param name="id">The id that the client chose; null for none.</param>
    /// <param name="key">The <c>Idempotency-Key</c>; null for none.</param>
    public static string? RegionOf(ISagaStore sagas, string? region, string? id, string? key)
    {
        if (region is null)
            return id is null && key is null ? sagas.OwnRegion : null;
        if (!SagaId.IsValid(SagaId.In(region, "name")))
            throw BadInput.Request(
                $"\"region\" is '{QueryParameters.Shorten(region)}'; it must be the name of a region."
            );
        return id is null || SagaId.RegionOf(id) == region
            ? region
            : throw BadInput.Request(
                $"The id '{QueryParameters.Shorten(id)}' is not at home in region {region}. "
                    + $"Begin it with '{region}:', or leave \"region\" out."
            );
    }

    /// <summary>
    /// Clients send a key quoted or bare (<see cref="IdempotencyKey"/>). Both forms get the id of the bare form, so
    /// they start one saga, also at the same moment. Earlier versions derived the id from the form that was sent. So
    /// this looks for an existing saga under both ids.
    /// </summary>
    public static async Task<(string Id, Failure? Unknown)> FindIdAsync(
        ISagaStore sagas,
        string key,
        Func<string, string> idOf,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var id = idOf(key);
        if (IdempotencyKey.OtherFormOf(key) is not { } otherForm)
            return (id, null);
        var isQuoted = key.Length > otherForm.Length;
        var (bare, quoted) = isQuoted ? (idOf(otherForm), id) : (id, idOf(otherForm));

        var (unknown, isThere) = await LookAsync(quoted);
        if (unknown is not null || (isThere && isQuoted))
            return (quoted, unknown);
        if (!isThere)
            return (bare, null);

        // An earlier version may have started a saga for each form. Then each form keeps its own.
        (unknown, var isBareThere) = await LookAsync(bare);
        return (isBareThere ? bare : quoted, unknown);

        async Task<(Failure? Unknown, bool IsThere)> LookAsync(string saga) =>
            (await sagas.FindAsync(saga, TimeSpan.Zero, timeout, cancellationToken)).Failure switch
            {
                null => (null, true),
                { Code: ErrorCode.SagaNotFound } => (null, false),
                { } failure => (failure, false),
            };
    }
}
