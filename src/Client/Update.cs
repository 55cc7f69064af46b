// In a namespace of its own, because programs import GrainDb.Client beside other types named Update.
namespace GrainDb.Updates;

/// <summary>Lets the function of <c>UpdateOrSkipAsync</c> say that nothing is to be written.</summary>
public readonly struct Update
{
    /// <summary>Leaves the key as it is, with its version. It converts to every <see cref="Update{T}"/>.</summary>
    public static Update Skip => default;
}

/// <summary>
/// What the function of <c>UpdateOrSkipAsync</c> returns: a value to store, or <see cref="Update.Skip"/>. Both convert
/// by themselves. Only a value whose declared type is an interface needs the constructor.
/// </summary>
/// <typeparam name="T">Type of the value.</typeparam>
public readonly struct Update<T>
{
    /// <summary>Stores a value.</summary>
    /// <param name="value">The value.</param>
    public Update(T value) => (Value, HasValue) = (value, true);

    /// <summary>False for <see cref="Update.Skip"/>.</summary>
    public bool HasValue { get; }

    /// <summary>The value to store; the default of its type if there is none.</summary>
    public T Value { get; }

    /// <summary>Stores a value.</summary>
    /// <param name="value">The value. In a keyspace of <see cref="object"/> it can be a boxed skip.</param>
    public static implicit operator Update<T>(T value) => value is Update ? default : new(value);

    /// <summary>Writes nothing.</summary>
    /// <param name="skip"><see cref="Update.Skip"/>.</param>
    public static implicit operator Update<T>(Update skip) => default;
}
