using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Finds the program's classes below a declared type by their names. A name comes from stored data, so it only chooses
/// among these classes. Below a type of .NET there are none, because too many libraries derive from those.
/// </summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal sealed class Subclasses(Type declared)
{
    /// <summary>The member of a stored value that names its class.</summary>
    public const string TypeMember = "$type";

    /// <summary>Names of the assemblies that were loaded, or could not be.</summary>
    private static readonly ConcurrentDictionary<string, bool> Tried = new();

    private volatile Listing _known = new([], Assemblies: 0);

    /// <summary>Has no assembly, so that a class can move to another.</summary>
    public static string NameOf(Type type) => type.ToString();

    /// <returns>Null if no class has the name, or several.</returns>
    public Type? Find(string name)
    {
        if (ReflectedTypes.IsOfFramework(declared))
            return null;
        if (_known.ByName.TryGetValue(name, out var found))
            return found;
        if (_known.Assemblies != AppDomain.CurrentDomain.GetAssemblies().Length)
            _known = List();

        // A class that has moved to another namespace keeps its values.
        var named = _known.ByName.Where(known => known.Key == name).ToList();
        if (named.Count == 0)
            named = [.. _known.ByName.Where(known => ShortName(known.Key) == ShortName(name))];
        return named is [var only] ? only.Value : null;
    }

    private static string ShortName(string name)
    {
        var arguments = name.IndexOf('[', StringComparison.Ordinal);
        return name[(name.AsSpan(0, arguments < 0 ? name.Length : arguments).LastIndexOfAny('.', '+') + 1)..];
    }

    private static bool IsOfProgram(AssemblyName assembly) =>
        assembly.Name?.Split('.')[0] is not (null or "System" or "Microsoft" or "netstandard" or "mscorlib");

    /// <summary>The runtime loads an assembly at its first use, which can come after the read.</summary>
    private static void LoadReferences(Assembly assembly)
    {
        foreach (var name in assembly.GetReferencedAssemblies().Where(IsOfProgram))
        {
            if (!Tried.TryAdd(name.FullName, value: true))
                continue;
            try
            {
                LoadReferences(Assembly.Load(name));
            }
            catch (Exception exception) when (exception is IOException or BadImageFormatException)
            {
                // The program runs without it, so it has no values of its classes.
            }
        }
    }

    private static IEnumerable<Type> TypesOf(Assembly assembly)
    {
        try
        {
            return assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException exception)
        {
            return exception.Types.OfType<Type>();
        }
    }

    private static IEnumerable<Assembly> OfProgram(Assembly[] loaded) =>
        loaded.Where(assembly => !assembly.IsDynamic && IsOfProgram(assembly.GetName()));

    private Listing List()
    {
        lock (Tried)
        {
            foreach (var assembly in OfProgram(AppDomain.CurrentDomain.GetAssemblies()))
                LoadReferences(assembly);
        }

        var loaded = AppDomain.CurrentDomain.GetAssemblies();
        var home = declared.Assembly.GetName().Name;
        var classes = OfProgram(loaded)
            .Where(assembly => assembly.GetReferencedAssemblies().Any(used => used.Name == home))
            .Append(declared.Assembly)
            .SelectMany(TypesOf)
            .Where(type => !type.IsAbstract)
            .Select(Close)
            .OfType<Type>()
            .Where(declared.IsAssignableFrom);
        return new(
            classes.GroupBy(NameOf).Where(same => same.Count() == 1).ToDictionary(same => same.Key, Enumerable.Single),
            loaded.Length
        );
    }

    /// <summary>Gives a generic class the arguments of the declared type: <c>Some&lt;int&gt;</c>.</summary>
    private Type? Close(Type type)
    {
        if (!type.IsGenericTypeDefinition)
            return type;
        if (type.GetGenericArguments().Length != declared.GenericTypeArguments.Length)
            return null;
        try
        {
            return type.MakeGenericType(declared.GenericTypeArguments);
        }
        catch (ArgumentException)
        {
            return null; // its constraints exclude them
        }
    }

    private sealed record Listing(Dictionary<string, Type> ByName, int Assemblies);
}
