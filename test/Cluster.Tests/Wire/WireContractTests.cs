using System.Reflection;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Cluster.Tests.Wire;

/// <summary>
/// What nodes say to each other is in a checked-in listing, so that a change of it shows in review. Ids and aliases are
/// never reused.
/// </summary>
public sealed class WireContractTests
{
    [Fact]
    public void The_committed_listing_is_what_the_code_says() =>
        GeneratedFile.Check("docs/formats/wire-contracts.txt", Describe(typeof(Timestamp).Assembly));

    [Fact]
    public void No_record_uses_an_id_twice()
    {
        foreach (var type in Records(typeof(Timestamp).Assembly))
        {
            var ids = Members(type).Select(member => member.Id).ToList();
            Assert.True(ids.Count == ids.Distinct().Count(), type.FullName);
        }
    }

    private static IEnumerable<string> Describe(Assembly assembly)
    {
        foreach (
            var grain in assembly
                .GetTypes()
                .Where(type => type.IsInterface && Alias(type) is not null)
                .OrderBy(Alias, StringComparer.Ordinal)
        )
        {
            yield return $"interface {Alias(grain)}";
            foreach (var method in grain.GetMethods().OrderBy(Alias, StringComparer.Ordinal))
            {
                var parameters = method.GetParameters().Select(parameter => Name(parameter.ParameterType));
                yield return $"  {Alias(method)}({string.Join(", ", parameters)}) -> {Name(method.ReturnType)}";
            }
        }

        foreach (var record in Records(assembly))
        {
            yield return $"record {Alias(record)}";
            foreach (var (id, name, type) in Members(record).OrderBy(member => member.Id))
                yield return $"  {id} {name} {Name(type)}";
        }
    }

    private static IEnumerable<Type> Records(Assembly assembly) =>
        assembly
            .GetTypes()
            .Where(type => type.GetCustomAttribute<GenerateSerializerAttribute>() is not null)
            .OrderBy(Alias, StringComparer.Ordinal);

    private static IEnumerable<(uint Id, string Name, Type Type)> Members(Type type) =>
        from property in type.GetProperties(BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance)
        let id = property.GetCustomAttribute<IdAttribute>()
        where id is not null
        select (id.Id, property.Name, property.PropertyType);

    private static string? Alias(MemberInfo member) => member.GetCustomAttribute<AliasAttribute>()?.Alias;

    private static string Name(Type type)
    {
        if (type.IsArray)
            return Name(type.GetElementType()!) + "[]";
        return type.IsGenericType
            ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(Name))}>"
            : type.Name;
    }
}
