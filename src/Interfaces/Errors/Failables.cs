namespace GrainDb.Interfaces.Errors;

internal static class Failables
{
    /// <exception cref="GrainDbException">The result is a failure.</exception>
    public static T OrThrow<T>(this T result)
        where T : IFailable<T> => result.Failure is { } failure ? throw new GrainDbException(failure) : result;
}
