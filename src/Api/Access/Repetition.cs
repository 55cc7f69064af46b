using GrainDb.Api.Errors;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Access;

/// <summary>
/// An application declares its keyspaces, indexes and sagas at each start, and should not need an operator's key for
/// that. So a key that may read such a declaration may repeat it. A repetition writes nothing.
/// </summary>
internal static class Repetition
{
    /// <summary>The permission of a route that declares something.</summary>
    public static readonly Permission Declarer = Permission.Operator with { AllowsRepetition = true };

    /// <returns>The caller if it may only repeat; null if it may declare.</returns>
    public static Caller? RepeaterOf(HttpContext context) =>
        Caller.Of(context) is { } caller && !Declarer.Admits(caller.Key) ? caller : null;

    /// <param name="what">What the route declares, such as "index".</param>
    /// <param name="findSame">Returns what is stored if the request repeats it, and else null.</param>
    /// <exception cref="GrainDbException">The request repeats nothing, or the database cannot tell now.</exception>
    public static async Task<T> RequireAsync<T>(string what, Func<Task<T?>> findSame)
        where T : class
    {
        try
        {
            if (await findSame() is { } existing)
                return existing;
        }
        catch (GrainDbException refusal)
            when (!refusal.Failure.Retryable
                && ErrorTable.Of(refusal.Failure.Code).Status < StatusCodes.Status500InternalServerError
            )
        {
            // Whatever is wrong with it, it repeats nothing.
        }

        throw BadInput.Of(
            ErrorCode.Forbidden,
            $"A new {what} needs an API key with the role operator. This key can only repeat a definition that it sees."
        );
    }
}
